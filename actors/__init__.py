"""Replicas, coordinators and client actors: the pure protocols and the Ray actors that run them."""
