"""Chooses what a user leaves open, so that no answer depends on a setting that nobody set."""
