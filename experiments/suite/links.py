"""Lets a suite tie the downlink to the uplink, so that one axis sweeps the rate of both."""

from collections.abc import Mapping
from typing import Any

UPLINK = "egress_mbit_s"
DOWNLINK = "ingress_mbit_s"
DIRECTIONS = (UPLINK, DOWNLINK)

AS_UPLINK = "uplink"
"""A suite's value of `DOWNLINK` that stands for each point's uplink rate. Runs store the number."""


def is_tie(key: str, value: object) -> bool:
    """Return whether a setting of a suite ties the downlink to the uplink, in any letter case."""
    return key == DOWNLINK and str(value).lower() == AS_UPLINK


def with_tied_downlink(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings of a point with a number in place of `AS_UPLINK`."""
    if settings.get(DOWNLINK) == AS_UPLINK:
        return {**settings, DOWNLINK: settings.get(UPLINK, 0.0)}
    return dict(settings)
