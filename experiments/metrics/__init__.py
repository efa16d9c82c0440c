"""Turns one run's measurements into its tables and its row."""
