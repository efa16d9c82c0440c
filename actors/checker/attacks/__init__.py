"""Adversarial scenarios, or attacks: sequences of faults that wait for certain states."""
