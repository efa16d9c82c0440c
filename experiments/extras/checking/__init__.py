"""Runs the checker's test cases and minimizes failures, judges histories, and counts messages."""
