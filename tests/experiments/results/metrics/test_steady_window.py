from collections.abc import Sequence

import numpy as np
import pytest
from msgspec.structs import replace
from numpy.typing import NDArray

from actors.protocols.clients.latency_histogram import BUCKETS, LatencyTimeline
from experiments.results.metrics.steady_window import SteadyWindow, Window, steady_window
from experiments.suite.run_config import RunConfig

FAST, SLOW = 400, 700
"""Buckets of 1.3 ms and of 0.3 s."""

AS_NEEDED = RunConfig(run_length="as_needed", backend="simulation")


def _run(replies: Sequence[int], bucket: int = FAST) -> NDArray[np.int64]:
    """Return the histograms of a run with these replies in each tenth of a second."""
    histograms = np.zeros((len(replies), BUCKETS), np.int64)
    histograms[:, bucket] = replies
    return histograms


def test_the_warm_up_ends_when_the_throughput_is_steady() -> None:
    start = [100, 300, 500, 700, 900]
    assert steady_window(_run([*start, *[1000] * 9])) == Window(0.5, 0.9)


def test_the_first_half_second_is_left_out_even_if_it_looks_steady() -> None:
    assert steady_window(_run([1000] * 10)) is None
    assert steady_window(_run([1000] * 11)) == Window(0.5, 0.6)


def test_a_run_that_still_changes_takes_longer() -> None:
    assert steady_window(_run(range(100, 2100, 100))) is None


def test_a_window_ends_when_its_parts_agree() -> None:
    waves = [*[1000] * 4, *[2000] * 4] * 20
    ends = next(end for end in range(len(waves)) if steady_window(_run(waves[:end])))
    found = steady_window(_run(waves[:ends]))
    assert found
    assert found.length_s >= 0.8, "a whole wave"
    assert np.mean(waves[round(10 * found.start_s) : ends]) == pytest.approx(1500, rel=0.05)


def test_slow_requests_need_longer_steps() -> None:
    """Clients wait for each other, so that only every third bin has replies."""
    replies = [0, 0, 3000] * 30
    found = steady_window(_run(replies, SLOW), bins_min=6)
    assert found
    assert found.start_s >= 3 * 0.3


def _judge(steady: SteadyWindow | None, loaded_s: float = 0.0, bins: int = 300) -> Window | None:
    """Return the window of a run in which two client actors each get 5,000 replies a second."""
    assert steady
    actors = LatencyTimeline(), LatencyTimeline()
    for number in range(bins):
        for actor in actors:
            actor.record(np.full(500, 0.001), (number + 0.5) / 10)
        if steady.is_enough([actor.table() for actor in actors], loaded_s):
            break
    return steady.found


@pytest.mark.parametrize(("loaded_s", "start_s"), [(0.3, 0.5), (20.0, 20.0)])
def test_a_short_window_follows_the_loading_of_a_store(loaded_s: float, start_s: float) -> None:
    assert _judge(SteadyWindow.of(AS_NEEDED), loaded_s) == Window(start_s, 0.6)


@pytest.mark.long
def test_a_run_is_not_steady_while_its_store_fills_even_if_the_throughput_looks_steady() -> None:
    """At 10,000 requests/s, filling takes 6 s with 50% gets, and 74 s with 95%."""
    found = _judge(SteadyWindow.of(replace(AS_NEEDED, service="kv")))
    assert found == Window(6.0, 0.6)
    assert _judge(SteadyWindow.of(replace(AS_NEEDED, service="kv", kv_get_fraction=0.95))) is None


def test_a_run_without_replies_takes_as_long_as_allowed() -> None:
    assert steady_window(_run([0] * 40)) is None


def test_a_run_is_judged_by_all_client_actors_while_it_takes_place() -> None:
    assert _judge(SteadyWindow.of(AS_NEEDED)) == Window(0.5, 0.6)


def test_runs_have_a_fixed_length_unless_asked_otherwise() -> None:
    assert SteadyWindow.of(RunConfig()) is None


def test_a_run_in_which_a_reply_takes_longer_than_the_run_so_far_goes_on() -> None:
    assert steady_window(_run([10] * 20, bucket=850)) is None
