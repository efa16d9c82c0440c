"""Suites, sweeps, results and the command line."""

__version__ = "3.0.0.dev0"
"""The version of Paxoscope. Each stored run records it."""
