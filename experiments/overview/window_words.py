"""Writes the windows of a run for tables."""

from collections.abc import Collection

from actors.protocols.registry import PROTOCOLS
from actors.systems.registry import SYSTEMS
from experiments.results.rows import RunOrPoint
from experiments.suite.run_config import WINDOWS


def windows(row: RunOrPoint, keys: Collection[str] = WINDOWS) -> str:
    """Return those of the windows `keys` that a protocol has, such as "8" or "8, 2 a host".

    The second is the `dissemination_window`. A real system may ignore windows, so it has none here.
    """
    protocol = PROTOCOLS.shipped().get(row["protocol"])
    if row["protocol"] in SYSTEMS.known() or (protocol and not protocol.is_replicated):
        return ""
    texts = [f"{row['window']:,}"] if "window" in keys else []
    if "dissemination_window" in keys and protocol and protocol.orders_ids:
        texts.append(f"{row['dissemination_window']:,} a host")
    return ", ".join(texts)
