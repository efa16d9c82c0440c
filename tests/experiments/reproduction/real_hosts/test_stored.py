"""The built-in measurement on real hosts."""

from experiments.reproduction import of_real_hosts
from experiments.reproduction.readings import peaks_by, select
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.suite.measured_suites import LINKS, NAMES

BUILT_IN = built_in_measurement()


def test_it_has_all_suites_and_an_answer_to_every_claim() -> None:
    assert tuple(BUILT_IN.tables) == NAMES
    scores = of_real_hosts.scorecard(BUILT_IN.hardware, BUILT_IN.points)
    assert len(scores) == len(of_real_hosts.CLAIMS)
    assert "not measured" not in {row["verdict"] for row in scores}


def test_its_peaks_with_large_requests_match_the_link_capacity() -> None:
    """The leader of JPaxos sends a request to all others. Each host of S-Paxos receives it once."""
    rows = BUILT_IN.points[LINKS]
    link_rps = BUILT_IN.hardware.link_mbit_s * 1e6 / 8 / rows["request_bytes"].max()
    for protocol in ("jpaxos", "spaxos"):
        for hosts, peak in peaks_by("replicas", select(rows, {"protocol": protocol})).items():
            copies = hosts - 1 if protocol == "jpaxos" else 1
            assert peak.bound == "exact"
            assert 0.75 < peak.value / (link_rps / copies) <= 1  # Headers and votes take the rest.
