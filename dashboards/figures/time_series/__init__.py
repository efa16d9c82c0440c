"""Plots runs over time."""
