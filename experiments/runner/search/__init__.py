"""Searches for peaks, and for the best settings under a latency limit."""
