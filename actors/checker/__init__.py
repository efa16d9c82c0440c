"""Deterministic simulation testing of the protocols, and mutation testing of the checkers."""
