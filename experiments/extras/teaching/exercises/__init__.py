"""Exercises for students: small protocols with a gap, and their judge."""
