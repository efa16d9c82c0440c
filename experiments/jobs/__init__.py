"""Runs suites as jobs on a Ray cluster."""
