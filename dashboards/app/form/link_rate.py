"""The field "Link rate", which stands for two settings: the uplink and the downlink."""

from collections.abc import Mapping

from experiments.suite import Suite
from experiments.suite.links import AS_UPLINK, DIRECTIONS, DOWNLINK, UPLINK
from experiments.suite.run_config import Value

LINK = "link_mbit_s"


def rates_of(suite: Suite) -> list[Value]:
    """Return the rates that a suite gives both directions; none if the directions can differ."""
    uplinks, downlinks = map(suite.values_of, DIRECTIONS)
    is_one_rate = len(uplinks) == 1 and downlinks == uplinks
    return uplinks if is_one_rate or downlinks == [AS_UPLINK] else []


def setting_of(key: str) -> str:
    """Return the setting whose type and default a field has."""
    return UPLINK if key == LINK else key


def field_of(key: str, suite: Suite) -> str:
    """Return the field that shows a setting of a suite."""
    return LINK if key in DIRECTIONS and rates_of(suite) else key


def as_settings(values: Mapping[str, list[Value]], origin: Suite) -> dict[str, list[Value]]:
    """Return the values of fields by setting. A direction's own field overrides the link rate."""
    if LINK not in values:
        return dict(values)
    rates = values[LINK]
    needs_tie = len(rates) > 1 or (rates and origin.values_of(DOWNLINK) == [AS_UPLINK])
    downlinks: list[Value] = [AS_UPLINK] if needs_tie and UPLINK not in values else rates
    settings: dict[str, list[Value]] = {}
    for key, given in values.items():  # The order of the fields is the order of the axes.
        settings |= {UPLINK: rates, DOWNLINK: downlinks} if key == LINK else {key: given}
    return settings | {key: values[key] for key in DIRECTIONS if key in values}
