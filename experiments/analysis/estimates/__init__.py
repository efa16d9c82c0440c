"""Aggregates repeats into points with intervals, and compares points."""
