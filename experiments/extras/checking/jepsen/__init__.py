"""Reads the histories of Jepsen: their notations, their events and their operations."""
