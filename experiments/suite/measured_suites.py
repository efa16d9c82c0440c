"""The names of the suites of `paxoscope reproduce measured`, which builds them for its hardware."""

REPLICAS = "real_replicas"
LINKS = "real_links"
CLIENTS = "real_clients"
UNLOADED = "real_unloaded"
CRASHES = "real_crashes"

NAMES = (REPLICAS, LINKS, CLIENTS, UNLOADED, CRASHES)
"""In execution order, with the main claim's suite first."""

SUITES_OF_PEAKS = (REPLICAS, LINKS)
"""Figures present these as peaks, although they use a fixed load."""
