"""After the failover, a crashed host costs as much throughput as one in `hosts_down`."""

import pytest

from experiments.metrics.measurement_window import in_window
from experiments.runner.simulated.simulated_backend import simulate
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Draw, Settings, rate, steady
from tests.support.simulated import point


def rate_after(faults: str, settings: Settings) -> float:
    """Return the throughput of a window that begins a failover and a warm-up after some faults."""
    # A client doubles its timeout, so three retries take seven of them.
    timeouts_ms = settings["suspect_timeout_ms"] + 7 * settings["client_timeout_ms"]
    failover_s = round(timeouts_ms / 1e3 + settings["warmup_s"], 1)
    length_s = settings["duration_s"]
    times = {"warmup_s": 0.2, "duration_s": round(failover_s + length_s, 1)}
    result = simulate(point(**settings | times, faults=faults))
    assert result.safety == "ok"
    window = in_window(result.tables["timeline"], times["warmup_s"] + failover_s, length_s)
    return window["completed"].sum() / length_s


def lasting_difference(load: Settings) -> str | None:
    settings = steady(load | PATIENT)
    timeout_ms = max(300, round(1000 * settings["warmup_s"]))  # Several latencies.
    settings |= dict.fromkeys(PATIENT, timeout_ms)
    # Between regions, the throughput depends on which host wins an election.
    host = settings["replicas"] - 1 if "regions" in settings else Draw(str(load)).choice((0, 1))
    # Few clients can keep one of several rhythms, whose throughputs differ by a fifth. A failover
    # may leave them in another one than a start does, and so may some jitter.
    in_rhythms = (
        settings | {"jitter_ms": share * settings["network_delay_ms"]} for share in (0, 0.3)
    )
    ratios = (
        rate_after(f"0 kill host {host}", each) / rate(each | {"hosts_down": str(host)})
        for each in in_rhythms
    )
    if any(ratio == pytest.approx(1, rel=0.1) for ratio in ratios):
        return None
    return f"after host {host} crashes, the throughput differs by more than 10%"


@pytest.mark.long
@scored_on("loads", misses=1, of=6)
def test_the_throughput_after_a_crash_matches_hosts_down(corpus: Corpus) -> None:
    corpus.score(lasting_difference)


@pytest.mark.system
@pytest.mark.sampled(every=3, first=1)
@pytest.mark.parametrize("fault", ["kill host 2", "kill host 0", "pause host 2", "cut host 2"])
def test_a_leader_spends_its_uplink_only_on_the_follower_that_reads(fault: str) -> None:
    """One copy of 1,000 bytes on 1.6 Mbit/s: 200 requests/s, and half of that for two copies."""
    hosts = {"protocol": "jpaxos", "egress_mbit_s": 1.6, "network_delay_ms": 1}
    load = {"clients": 20, "request_bytes": 1000, "warmup_s": 1, "duration_s": 2}
    timeouts = {"suspect_timeout_ms": 400, "client_timeout_ms": 400}
    assert rate_after(f"0 {fault}", hosts | load | timeouts) == pytest.approx(200, rel=0.1)


@pytest.mark.long
def test_a_short_pause_changes_nothing_afterwards_even_if_headers_are_half_of_the_bytes() -> None:
    hosts = {"protocol": "multipaxos", "profile": "tcp-10mbit", "egress_mbit_s": 1}
    load = {"clients": 30, "window": 30, "request_bytes": 100, "warmup_s": 0.5, "duration_s": 1}
    settings = hosts | load | {"suspect_timeout_ms": 400, "client_timeout_ms": 300}
    after_rps = rate_after("0 pause host 2; +0.02 resume it", settings)
    assert after_rps == pytest.approx(rate(settings), rel=0.05)
