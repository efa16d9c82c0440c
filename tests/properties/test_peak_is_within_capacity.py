"""No peak that a search finds exceeds what the hosts allow, also if the runs are short."""

import pytest

from experiments.extras.advice.cases import peak_case
from experiments.extras.advice.computing import computed_designs
from experiments.extras.advice.question import Question
from experiments.runner.planning.margins import SPEEDUP_MIN
from experiments.runner.search.peak_search import PeakPlan
from experiments.schema.peak_roles import AT
from experiments.storage.history import History
from experiments.suite import Suite, parse
from tests.properties.drawn import Draw, row, system


def share_of_capacity(suite: Suite, case: str = "") -> float:
    """Search the peak of one case, and return it as a share of the computed capacity."""
    searches = PeakPlan(suite, History()).searches
    (search,) = (found for found in searches if found.next.config.case == case)
    while search.next:
        search.add(row(search.next.config, with_cause=True))
    *_, peak = search.points()
    assert peak.peak_role == AT
    found = row(peak)
    return found["throughput_rps"] / found["capacity_rps"]


def suite_of_peaks(hosts: dict[str, float]) -> Suite:
    """Return the searches of `paxoscope advise` for some hosts."""
    question = Question.of(hosts, {})
    designs, _ = computed_designs(question)
    return question.suite({design.name: peak_case(question, design) for design in designs})


@pytest.mark.system
def test_a_peak_is_within_the_capacity(draw: Draw) -> None:
    times = draw.choice(({}, {"warmup_s": 0.5, "duration_s": draw.choice((1.1, 1.7, 2.3))}))
    base = system(draw) | times | {"backend": "simulation"}
    suite = parse({"name": "laws", "peak": True, "loads_below_peak": 0, "base": base})
    assert share_of_capacity(suite) <= SPEEDUP_MIN


@pytest.mark.long
def test_a_peak_of_advice_is_within_the_capacity(draw: Draw) -> None:
    hosts = {
        "replicas": draw.choice((3, 5, 7)),
        "link_mbit_s": draw.between(50, 500),
        "request_bytes": int(draw.between(4000, 30_000)),
    }
    design = draw.choice(("one leader", "relays", "shared dissemination", "rotating owners"))
    assert share_of_capacity(suite_of_peaks(hosts), design) <= SPEEDUP_MIN


@pytest.mark.long
def test_a_short_run_counts_no_further_burst_of_replies() -> None:
    """The leader sends 6 copies of 6,008 bytes at 200 Mbit/s: 693 requests/s, and not 785."""
    suite = suite_of_peaks({"replicas": 7, "link_mbit_s": 200, "request_bytes": 6000})
    assert 0.95 <= share_of_capacity(suite, "one leader") <= SPEEDUP_MIN


@pytest.mark.long
def test_bursts_that_are_no_whole_rounds_do_not_count_either() -> None:
    """With 140 clients, the links have time for four rounds, and Mencius counts 580 replies."""
    hosts = {"profile": "ethernet-10mbit", "network_delay_ms": 10, "requests_per_frame_max": 128}
    load = {"protocol": "mencius", "request_bytes": 2000, "warmup_s": 0.3, "duration_s": 0.9}
    base = hosts | load | {"backend": "simulation"}
    suite = parse({"name": "laws", "peak": True, "loads_below_peak": 0, "base": base})
    assert 0.95 <= share_of_capacity(suite) <= SPEEDUP_MIN
