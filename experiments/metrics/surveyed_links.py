"""Gives a run the link rates that its folder's survey has measured.

The rates stay apart from the ones that nodes state, which alone decide what hardware a run had.
"""

import math
from collections.abc import Mapping

import pandas as pd
from msgspec.structs import replace

from actors.cluster.links import Link, Rate
from experiments.metrics.run_result import RunResult
from experiments.model.link_capacity import link_capacity_rps
from experiments.schema.measures import SURVEYED_DOWNLINK, SURVEYED_UPLINK
from experiments.suite.definition import Survey
from experiments.suite.run_config import RunConfig

_UNLIMITED = Link("", (), has_clients=True, up=Rate(math.inf), down=Rate(math.inf), round_trip_ms=0)
"""In place of the link of a node that a search has added for further client actors."""


def with_surveyed_links(config: RunConfig, measured: RunResult, survey: Survey | None) -> RunResult:
    """Return a result with the rates of its nodes in its counters, and its `link_capacity_rps`.

    A rate that is only a lower bound limits nothing. Nor does a node that was not surveyed.
    """
    if not (survey and survey.links and config.has_real_hosts):
        return measured
    counters, placement = measured.tables["counters"], measured.tables.get("placement")
    if placement is None or "own_node" not in counters:  # The run has failed.
        return measured
    limits = {link.address: _without_lower_bounds(link) for link in survey.links}
    addresses = counters["actor"].map(placement.set_index("actor")["address"])
    addresses = addresses.where(counters["own_node"] > 0)
    rates = {
        SURVEYED_UPLINK: addresses.map({key: each.up.mbit_s for key, each in limits.items()}),
        SURVEYED_DOWNLINK: addresses.map({key: each.down.mbit_s for key, each in limits.items()}),
    }
    gauges = pd.DataFrame(rates, dtype=float).replace(math.inf, math.nan)
    tables = {**measured.tables, "counters": counters.join(gauges)}
    has_equal_hosts = not (config.faults or config.slow_hosts or config.hosts_down)
    is_computable = has_equal_hosts and measured.clients_apart > 0
    capacity_rps = _capacity_rps(config, placement, limits) if is_computable else math.nan
    return measured._replace(tables=tables, link_capacity_rps=capacity_rps)


def _without_lower_bounds(link: Link) -> Link:
    up, down = (Rate(math.inf) if rate.is_lower_bound else rate for rate in (link.up, link.down))
    return replace(link, up=up, down=down)


def _capacity_rps(config: RunConfig, placement: pd.DataFrame, limits: Mapping[str, Link]) -> float:
    """Return what the links allow with the actors where they were; nan if that is not known."""
    if not placement.loc[placement["role"] == "replica", "address"].isin(list(limits)).all():
        return math.nan
    links = [
        replace(
            limits.get(str(address), _UNLIMITED),
            hosts=tuple(actors.loc[actors["role"] == "replica", "number"]),
            has_clients=bool((actors["role"] == "client_actor").any()),
        )
        for address, actors in placement.groupby("address")
    ]
    capacity_rps = link_capacity_rps(config.workload_config(), links)
    return capacity_rps if capacity_rps < math.inf else math.nan
