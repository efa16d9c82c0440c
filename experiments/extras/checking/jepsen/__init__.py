"""Reads Jepsen histories: their notations, events and operations."""
