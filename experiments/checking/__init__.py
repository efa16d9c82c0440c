"""Drives the checker: its options, its cases, their minimizing, and counts of messages."""
