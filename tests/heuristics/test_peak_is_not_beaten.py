"""Other values of the settings that a search chooses give at most 10% more than its peak."""

import math

import pytest
from msgspec.structs import asdict

from experiments.model.capacity import batch_settings, request_bytes_in_batch
from experiments.runner.search.peak_search import PeakPlan
from experiments.storage.history import History
from experiments.storage.journal import Row
from experiments.suite import parse
from experiments.suite.run_config import KINDS, config_of
from tests.benchmarks.peaks import best_capacity_rps
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Draw, Settings, rate, row, steady


def peak_of(settings: Settings) -> Row:
    base = settings | {"backend": "simulation"}
    suite = parse({"name": "laws", "peak": True, "loads_below_peak": 0, "base": base})
    (search,) = PeakPlan(suite, History()).searches
    while search.next:
        search.add(row(search.next.config, with_cause=True))
    return max((found for _, found in search.trials), key=lambda found: found["throughput_rps"])


def better_guess(hosts: Settings) -> str | None:
    peak, draw = peak_of(hosts), Draw(str(hosts))
    config, most_rps = config_of(peak), 1.1 * peak["throughput_rps"]
    if best_capacity_rps(config) <= most_rps:
        return None  # Arithmetic proves it.
    names, found = batch_settings(config), {key: asdict(config)[key] for key in KINDS} | PATIENT
    del found["warmup_s"], found["duration_s"]
    for _ in range(3):
        window, requests = draw.choice((1, 2, 8, 32)), draw.choice((8, 32, 128))
        other = {
            "clients": math.ceil(config.clients * draw.choice((1, 2, 4))),
            names.window: window,
            names.size: min(requests * request_bytes_in_batch(config) + 16, 400_000),
            names.delay: draw.choice((0, 0.1, 0.25)) * peak["latency_ms_mean"],
        }
        if rate(steady(found | other, 12)) > most_rps:
            return f"{other} beats the peak"
    return None


@pytest.mark.system
@scored_on("hosts", misses=0, of=10)
def test_a_peak_is_not_beaten(corpus: Corpus) -> None:
    corpus.score(better_guess)


@pytest.mark.long
def test_the_search_fills_the_batches_of_groups_on_a_busy_cpu() -> None:
    """A host serves a third of the clients and executes all: 1 / (333 + 100 µs) is 2,308/s."""
    hosts = {"protocol": "raft", "groups": 0, "network_delay_ms": 0.5, "request_bytes": 100}
    costs = {"cpu_us_per_client_request": 1000, "cpu_us_per_executed_request": 100}
    peak = peak_of(hosts | costs | {"cpu_us_per_message": 200})
    assert peak["throughput_rps"] == pytest.approx(2308, rel=0.06)
    assert peak["limited_by"] == "CPU"


@pytest.mark.long
@pytest.mark.parametrize(
    ("protocol", "client_us", "execution_us"),
    [("pigraft", 400, 0), ("pigraft", 200, 200), ("pigraft", 10, 400), ("raft", 10, 400)],
)
def test_no_guess_beats_the_search_by_5_percent_on_a_busy_cpu(
    protocol: str, client_us: float, execution_us: float
) -> None:
    """No settings serve more requests than the leader's CPU has time for."""
    hosts = {"protocol": protocol, "replicas": 5, "network_delay_ms": 0.1, "request_bytes": 400}
    costs = {"cpu_us_per_client_request": client_us, "cpu_us_per_executed_request": execution_us}
    times = {"warmup_s": 0.4, "duration_s": 1.5}
    peak = peak_of(hosts | costs | times | {"cpu_us_per_message": 5})
    assert 1.05 * peak["throughput_rps"] >= 1e6 / (client_us + execution_us)


@pytest.mark.long
def test_a_search_keeps_the_latency_well_below_a_fixed_duration() -> None:
    """A disk of 2 MB/s writes at most 995 requests of 2,010 bytes in a second."""
    disk = {"crash_model": "full", "disk_sync_ms": 12, "disk_mb_s": 2, "network_delay_ms": 0.5}
    load = {"protocol": "spaxos", "request_bytes": 2000, "warmup_s": 2, "duration_s": 5}
    assert 900 < peak_of(disk | load)["throughput_rps"] < 995
