"""Finds the runs whose numbers may mislead. Each rule carries its own message and fix."""
