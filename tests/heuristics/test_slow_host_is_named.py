"""A slow host bounds the throughput, unless the run is marked for leaving a replica behind."""

import pytest

from experiments.schema.bottleneck import Bottleneck, Cause
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Settings, row, steady
from tests.support.simulated import point


def wrong_diagnosis(load: Settings) -> str | None:
    settings = load | PATIENT | {"execution_backlog_max": 16}
    host = int(settings["slow_hosts"].split()[0])
    run = row(point(**steady(settings, round_trips=40)))
    assert (run["outcome"], run["safety"]) == ("ok", "ok"), settings
    limit = Bottleneck.of(run)
    if limit.cause is Cause.LAGGING_FOLLOWER:
        return None if limit.host == host else f"host {limit.host} is said to lag"
    if run["throughput_rps"] > 1.15 * run["capacity_rps"]:
        return "the run exceeds its capacity, but no follower is said to lag"
    return None if limit.host in (host, None) else f"host {limit.host} is named as the bottleneck"


@pytest.mark.system
@scored_on("slow_hosts", misses=0, of=20)
def test_a_run_keeps_to_the_capacity_of_its_slow_host_or_says_that_it_lags(corpus: Corpus) -> None:
    corpus.score(wrong_diagnosis)
