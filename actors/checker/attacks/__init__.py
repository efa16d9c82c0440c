"""Attacks: sequences of faults that wait for certain states."""
