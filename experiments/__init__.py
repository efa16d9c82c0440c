"""Suites, sweeps, results and the command line."""

from actors.plugins import old_imports as old_imports

__version__ = "1.2.0"
"""The version of Paxoscope. Each stored run records it."""
