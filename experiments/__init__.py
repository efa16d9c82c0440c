"""Suites, sweeps, results and the command line."""

__version__ = "2.0.0"
"""The version of Paxoscope. Each stored run records it."""
