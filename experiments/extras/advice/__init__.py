"""Answers which way to offload a leader suits some hosts, and what it costs."""
