"""Writes the windows of a run for tables."""

from collections.abc import Collection

from actors.protocols.registry import PROTOCOLS
from actors.systems.registry import SYSTEMS
from experiments.schema.rows import RunOrPoint, cell
from experiments.suite.run_config import WINDOWS


def windows(row: RunOrPoint, keys: Collection[str] = WINDOWS) -> str:
    """Return the window sizes among `keys` that a protocol uses, such as "8" or "8, 2 per host".

    The second is the `dissemination_window`.
    """
    forms = {"window": "{:,}", "dissemination_window": "{:,} per host"}
    return ", ".join(forms[key].format(cell(row, key)) for key in _used(row) if key in keys)


def window_sizes(row: RunOrPoint) -> str:
    """Return a protocol's windows by name, such as "ordering window 8"."""
    names = {"window": "ordering", "dissemination_window": "dissemination"}
    return ", ".join(f"{names[key]} window {cell(row, key):,}" for key in _used(row))


def _used(row: RunOrPoint) -> list[str]:
    """Return the window settings that a protocol uses. External systems may ignore them all."""
    protocol = PROTOCOLS.built_in().get(row["protocol"])
    if row["protocol"] in SYSTEMS.known() or (protocol and not protocol.is_replicated):
        return []
    return ["window", "dissemination_window"] if protocol and protocol.orders_ids else ["window"]
