"""Where the hosts and the clients of runs were, and how far apart."""

import math
from typing import NamedTuple

import pandas as pd

from actors.protocols.clients.regions import parse
from experiments.analysis.estimates.noise import RANDOMNESS
from experiments.analysis.estimates.points import medians
from experiments.metrics.latency_tables import percentiles
from experiments.metrics.measurement_window import in_window, measured_window
from experiments.metrics.window_latency import PERCENTILES
from experiments.schema import variants
from experiments.schema.points import FOLDER, POINT, varying_settings
from experiments.schema.rows import cell, runs_in
from experiments.schema.run_annotations import IMPLIED_OPTIONS


class Placement(NamedTuple):
    """The regions that a system uses."""

    hosts: list[str]
    """The region of each host."""
    client_actors: list[str]
    """The region of each client actor."""
    round_trips_ms: list[float]
    """From each host to the hosts and clients in other regions, without `network_delay_ms`."""


def place_in_regions(regions: str, replicas: int, client_actors: int) -> Placement:
    """Return where the hosts and client actors of a run with these three settings are."""
    table = parse(regions)
    # A client actor is in the same region as the host with its number.
    peers = range(max(replicas, client_actors))
    delays_ms = {table.delay_ms(host, peer) for host in range(replicas) for peer in peers}
    return Placement(
        hosts=[table.name(host) for host in range(replicas)],
        client_actors=[table.name(actor) for actor in range(client_actors)],
        round_trips_ms=sorted(2 * delay_ms for delay_ms in delays_ms if delay_ms > 0),
    )


def region_names(runs: pd.DataFrame) -> set[str]:
    """Return the names of the regions in which hosts and clients are."""
    return {name for text in runs["regions"].unique() for name in parse(text).names}


def latency_by_region(
    runs: pd.DataFrame, timeline: pd.DataFrame, latency: pd.DataFrame
) -> pd.DataFrame:
    """Return the latency percentiles of the clients in each region, in ms.

    Columns: region, the settings, whether it `has_host`, the `medians` of `PERCENTILES` over
    repeats, and `run`, the row name of the first repeat. Settings that differ only by Paxoscope's
    choice are left out. `runs` are valid runs.
    """
    unnamed = [key for key in (*POINT, FOLDER) if key in runs and key not in variants.SETTINGS]
    is_searched = "tuned" in runs and runs["tuned"].any()
    searched = ["clients", "arrival_rate_rps", "tuned", "peak_role"] if is_searched else []
    settings = ["protocol", "replicas", *varying_settings(runs, unnamed), *searched]
    settings = list(dict.fromkeys(settings))
    # With these columns, `medians` marks latencies that have no steady value or are only bounds.
    caveats = ["overloaded", "lower_bound_percentile"]
    of_noise = (*RANDOMNESS, IMPLIED_OPTIONS)
    caveats += [key for key in of_noise if key in runs and key not in settings]
    rows = []
    for run in runs_in(runs[runs["regions"] != ""]):
        regions = parse(run["regions"])
        host_regions = {regions.name(host) for host in range(run["replicas"])}
        histograms = latency[latency["run_id"] == run["run_id"]]
        start_s, length_s = measured_window(run)
        window = in_window(timeline[timeline["run_id"] == run["run_id"]], start_s, length_s)
        for region, region_window in window.groupby(window["client_actor"].map(regions.name)):
            region_histograms = histograms[
                histograms["client_actor"].isin(region_window["client_actor"])
            ]
            rows.append(
                {
                    "region": region,
                    **{key: cell(run, key) for key in settings},
                    "has_host": region in host_regions,
                    "precision": run.get("precision", 0.0),
                    **{key: run.get(key, math.nan) for key in caveats},
                    **percentiles(region_window, region_histograms, start_s + length_s),
                }
            )
    keys = ["region", *settings, "has_host"]
    table = pd.DataFrame(rows, columns=[*keys, "precision", *caveats, *PERCENTILES])
    table = medians(table, keys, PERCENTILES)
    # As in any table of points, the name of a setting may depend on the others.
    context = [key for key in unnamed if key not in table and runs[key].nunique() == 1]
    context += runs.columns.intersection(["run_length"]).tolist()
    first_runs = runs[[*settings, *context]].assign(run=runs.index).drop_duplicates(settings)
    return table.join(first_runs.set_index(settings), on=settings)
