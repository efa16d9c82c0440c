"""Loads users' own code."""
