"""Recommends a way to offload the leader on given hosts, and says what it costs."""
