"""Protocols whose leader offloads its fan-out to other hosts: relays and proxy leaders."""
