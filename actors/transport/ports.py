"""The ports on which the actors of a Ray node may listen.

They depend on the firewall of the cluster and not on the run. So each node sets them in a variable.
"""

import os
import random
import re
from collections.abc import Sequence

PORTS_VARIABLE = "PAXOSCOPE_PORTS"
"""The first and the last port, such as 19000-19999."""

PORT_MAX = 65_535


def declared_ports() -> range | None:
    """Return the ports that `PORTS_VARIABLE` allows, or None if it is not set. Raise ValueError."""
    text = os.getenv(PORTS_VARIABLE, "").strip()
    if not text:
        return None
    bounds = re.fullmatch(r"([0-9]{1,5})-([0-9]{1,5})", text)
    if not bounds or not 1 <= int(bounds[1]) <= int(bounds[2]) <= PORT_MAX:
        expected = f"a range such as 19000-19999, within 1-{PORT_MAX}"
        raise ValueError(f"{PORTS_VARIABLE} = {text!r}: must be {expected}")
    return range(int(bounds[1]), int(bounds[2]) + 1)


def shuffled(ports: Sequence[int]) -> list[int]:
    """Return ports in a random order, so that actors that start together try different ones."""
    return random.Random().sample(ports, len(ports))  # noqa: S311 - no secret.


def no_free_port(ip: str, ports: range) -> OSError:
    """Return the error of an actor that has found too few free ports."""
    remedy = f"widen {PORTS_VARIABLE} on that node"
    return OSError(f"too few of the ports {ports[0]}-{ports[-1]} are free at {ip}; {remedy}")
