"""The computed capacities of a sweep's points, which a dry run and the form show before it runs."""

import math
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from actors.notation.formatting import format_three_digits
from experiments.analysis.variation import LOADS, PROTOCOL
from experiments.errors import InputError
from experiments.model.capacity import capacity
from experiments.schema.bottleneck_names import short_name
from experiments.storage.presentations import protocol_name
from experiments.suite import RunConfig, Suite
from experiments.text.setting_names import setting_phrase

CAPACITIES_TITLE = "Computed capacity (not measured)"


class ComputedCapacity(NamedTuple):
    """One line of the table: a protocol and its settings, whatever the load."""

    point: str
    rate: str
    """In requests/s."""
    bottleneck: str


def computed_capacities(suite: Suite, points: Iterable[RunConfig]) -> Iterator[ComputedCapacity]:
    """Yield the capacity of the points with modelled limits, each at its highest client count.

    A protocol without a cost function has none. A failure of a user's code is left to the run.
    """
    keys = [key for key in suite.varying_settings if key not in (PROTOCOL, *LOADS)]
    by_name: dict[str, RunConfig] = {}
    for point in (each for each in points if each.is_modelled):
        phrases = (setting_phrase(key, getattr(point, key), [point.service]) for key in keys)
        name = ", ".join([protocol_name(point.protocol), *phrases])
        by_name[name] = max(by_name.get(name, point), point, key=lambda each: each.clients)
    for name, point in by_name.items():
        try:
            rate_rps, bottleneck = capacity(point)
        except InputError:
            continue
        if math.isfinite(rate_rps):
            yield ComputedCapacity(name, format_three_digits(rate_rps), short_name(bottleneck))
