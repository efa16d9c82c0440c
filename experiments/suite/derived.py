"""Defaults that are derived from other settings, so that a short suite means what it says.

A modelled disk makes the log durable. Regions get clients in each of them, and a LAN delay inside.
The batch size and delay apply to every protocol's request batches, also to disseminated ones.
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from actors.protocols.clients import regions
from actors.protocols.config import CLIENT_ACTORS_MAX

FOLLOWERS = {
    "batch_bytes_max": "dissemination_batch_bytes_max",
    "batch_delay_ms": "dissemination_batch_delay_ms",
}
"""The setting that takes the value of each of these, unless a suite gives it one of its own."""

DERIVED = ("crash_model", "client_actors", "network_delay_ms", *FOLLOWERS.values())
"""The settings whose default can be derived."""

SOURCES = ("disk_sync_ms", "disk_mb_s", "regions", "clients", "backend", *FOLLOWERS)
"""The settings that `derived_defaults` reads."""

INTRA_REGION_DELAY_MS = 0.1
"""One-way delay within a simulated region. On Ray, the real network provides it."""


def derived_defaults(settings: Mapping[Any, Any]) -> dict[str, Any]:
    """Return the defaults that follow from the settings of a point or a stored run."""
    defaults = followers_of(settings)
    if settings["disk_sync_ms"] or settings["disk_mb_s"]:
        defaults["crash_model"] = "full"
    if settings["regions"]:
        with suppress(ValueError):  # Stored results can hold any text.
            actors = min(len(regions.parse(settings["regions"]).names), CLIENT_ACTORS_MAX)
            # In tables, a client count that a search has chosen may be a negative placeholder.
            clients = settings["clients"]
            defaults["client_actors"] = clients if 0 < clients < actors else actors
        if settings["backend"] == "simulation":
            defaults["network_delay_ms"] = INTRA_REGION_DELAY_MS
    return defaults


def followers_of(settings: Mapping[Any, Any]) -> dict[str, Any]:
    """Return the values that some settings give to their `FOLLOWERS`."""
    return {follower: settings[key] for key, follower in FOLLOWERS.items() if key in settings}
