"""Executes the runs of a suite."""
