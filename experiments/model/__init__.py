"""Computes the capacity of modelled hosts, without running anything."""
