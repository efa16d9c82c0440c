"""Chooses the figures that show a sweep, and draws them by name."""
