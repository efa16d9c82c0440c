"""Replicas, coordinators and client actors: the pure protocols and the Ray actors that run them."""

from actors.plugins import old_imports as old_imports
