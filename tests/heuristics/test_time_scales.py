"""Multiply every time by k, and divide every rate by k: the throughput falls by k."""

import pytest

from experiments.suite.run_config import KINDS
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Draw, Settings, rate, steady
from tests.support.simulated import point

RATES = ("_mbit_s", "_mb_s", "_rps")


def slowed(settings: Settings, factor: float) -> Settings:
    """Return all times and rates of a run in slow motion. The names of settings give the units."""
    config, found = point(**settings), {}
    for key in KINDS:
        if key.endswith(RATES):
            found[key] = getattr(config, key) / factor
        elif {"s", "ms", "us", "ns"} & {*key.split("_")}:
            found[key] = round(getattr(config, key) * factor, 9)
    words = config.regions.replace(",", " ,").split()
    far = (f"{float(word) * factor:g}" if word[0].isdigit() else word for word in words)
    return settings | found | {"regions": " ".join(far)}


def scaling_error(load: Settings) -> str | None:
    settings, factor = steady(load | PATIENT), Draw(str(load)).choice((3, 5))
    scaled = factor * rate(slowed(settings, factor))
    # Without randomness, a closed loop can have several stable rhythms, and rounding picks one.
    delays_ms = (settings["network_delay_ms"] * (1 + step / 3000) for step in range(4))
    rates = (rate(settings | {"network_delay_ms": each}) for each in delays_ms)
    if any(scaled == pytest.approx(each, rel=0.1) for each in rates):
        return None
    return f"{factor} times slower, the scaled throughput differs by more than 10%"


@pytest.mark.system
@scored_on("loads", misses=0, of=10)
def test_time_scales(corpus: Corpus) -> None:
    corpus.score(scaling_error)


@pytest.mark.long
def test_groups_on_slow_cpus_fill_their_batches() -> None:
    """A host serves a fifth of the clients and executes all: 1 / (100 + 50 µs) is 6,667/s."""
    hosts = {"protocol": "raft", "groups": 0, "replicas": 5, "network_delay_ms": 0.5}
    costs = {"cpu_us_per_client_request": 500, "cpu_us_per_executed_request": 50}
    load = {"clients": 2000, "request_bytes": 100, "warmup_s": 2, "duration_s": 2}
    assert rate(hosts | costs | load | {"cpu_us_per_message": 500}) == pytest.approx(5970, rel=0.1)
