from typing import Any

import msgspec
import pytest

from actors.notation.formatting import format_duration
from experiments.runner.plan import Forecast
from experiments.runner.progress import time_estimate
from experiments.runner.progress.time_estimate import (
    OVERHEAD_S,
    RAY_START_S,
    START_S,
    Pace,
    SweepProgress,
    expected_s,
)
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig

CONFIG = RunConfig(warmup_s=1.0, duration_s=8.0, cooldown_s=1.0)
RUNS = [RunSpec(f"{repeat}", CONFIG, repeat) for repeat in range(3)]


@pytest.fixture(autouse=True)
def _reference_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Do not scale first guesses by the speed of this machine."""
    monkeypatch.setattr(time_estimate, "slowness", lambda: 1.0)
    monkeypatch.setattr(time_estimate, "SIMULATION_FACTOR", 1.0)


class Clock:
    """A clock that stands still unless moved."""

    now_s = 1000.0

    def __call__(self) -> float:
        return self.now_s


def tracking(runs: list[RunSpec], clock: Clock, pace: Pace | None = None) -> SweepProgress:
    progress = SweepProgress(clock, pace=pace)
    progress.expect(map(Forecast, runs))
    return progress


def test_an_estimate_begins_with_the_usual_overhead() -> None:
    assert expected_s(RUNS) == RAY_START_S + 3 * (10 + OVERHEAD_S)
    assert tracking(RUNS, Clock()).remaining_s() == expected_s(RUNS)


def test_an_estimate_uses_the_overhead_of_runs_that_found_their_actors_started() -> None:
    countdown = tracking(RUNS, Clock())
    countdown.started(RUNS[0])
    countdown.finished(RUNS[0], {"wall_s": 16})
    assert countdown.remaining_s() == 2 * (10 + OVERHEAD_S)
    countdown.started(RUNS[1])
    countdown.finished(RUNS[1], {"wall_s": 12})
    assert countdown.remaining_s() == pytest.approx(12)


@pytest.mark.parametrize(("wasted_s", "wall_s"), [(0, 2), (30, 40)])
def test_runs_on_ray_that_end_early_or_are_retried_correct_the_estimate(
    wasted_s: float, wall_s: float
) -> None:
    clock = Clock()
    countdown = tracking(RUNS, clock)
    for run in RUNS[:2]:
        countdown.started(run)
        clock.now_s += wasted_s
        countdown.started(run)
        countdown.finished(run, {"wall_s": wall_s})
    assert countdown.remaining_s() == pytest.approx(wasted_s + wall_s)


def test_an_estimate_follows_when_more_or_fewer_runs_are_needed() -> None:
    countdown = tracking(RUNS[:2], Clock())
    countdown.expect(map(Forecast, RUNS))
    assert (countdown.runs, countdown.remaining_s()) == (3, expected_s(RUNS))
    countdown.expect([Forecast(RUNS[0])])
    assert (countdown.runs, countdown.remaining_s()) == (1, expected_s(RUNS[:1]))


def test_an_estimate_counts_down_during_a_run_and_stops_at_zero() -> None:
    clock = Clock()
    countdown = tracking(RUNS[:1], clock)
    clock.now_s += 5
    assert countdown.remaining_s() == 5 + RAY_START_S + OVERHEAD_S
    clock.now_s += 100
    assert countdown.remaining_s() == 0


def test_durations_have_readable_units() -> None:
    assert [format_duration(seconds) for seconds in (0.4, 59, 75, 3900, 86_400)] == [
        "0 s",
        "59 s",
        "1 min 15 s",
        "1 h 05 min",
        "24 h 00 min",
    ]


def simulated(count: int) -> list[RunSpec]:
    config = msgspec.structs.replace(CONFIG, backend="simulation", network_delay_ms=1.0)
    return [RunSpec(f"sim-{repeat}", config, repeat) for repeat in range(count)]


def test_simulated_runs_are_expected_to_stay_as_parallel_as_before() -> None:
    clock, runs = Clock(), simulated(10)
    countdown = tracking(runs, clock)
    for run in runs[:4]:
        countdown.started(run)
    for run in runs[:2]:
        countdown.finished(run, {"wall_s": 6})
    assert countdown.remaining_s() == pytest.approx(8 * 6 / 4)


def test_runs_on_ray_are_estimated_apart_from_simulated_runs() -> None:
    clock, runs = Clock(), simulated(4)
    countdown = tracking([*runs, *RUNS], clock)
    for run in runs[:2]:
        countdown.started(run)
    countdown.finished(runs[0], {"wall_s": 2})
    assert countdown.remaining_s() == pytest.approx(3 * 2 / 2 + expected_s(RUNS))


def test_simulated_runs_are_expected_to_use_all_cores() -> None:
    runs = simulated(10)
    assert expected_s(runs, 5) - START_S == pytest.approx((expected_s(runs, 1) - START_S) / 5)
    assert expected_s(runs, 64) == expected_s(runs, 10)
    assert expected_s([], 64) == 0


def test_the_estimate_uses_the_number_of_current_simulated_runs() -> None:
    runs = simulated(10)
    countdown = tracking(runs, Clock())
    alone_s = countdown.remaining_s()
    for run in runs[:5]:
        countdown.started(run)
    assert countdown.remaining_s() == pytest.approx(START_S + (alone_s - START_S) / 5)


def expected_of(**settings: Any) -> float:
    """Return the expected time of one simulated run beyond the start."""
    config = msgspec.structs.replace(simulated(1)[0].config, **settings)
    return expected_s([RunSpec("a", config, 0)]) - START_S


def test_longer_simulated_runs_with_more_hosts_clients_and_bandwidth_take_longer() -> None:
    usual_s = expected_of()
    assert expected_of(duration_s=3600.0) > 300 * usual_s
    assert expected_of(replicas=31) > 8 * usual_s
    assert expected_of(clients=100_000) > 2 * usual_s, "frames cost more than their requests"
    assert expected_of(clients=100_000, egress_mbit_s=10.0) < 0.2 * expected_of(clients=100_000)
    assert expected_of(clients=100_000, arrival_rate_rps=10.0) < 0.5 * usual_s
    assert expected_of(regions="aws-2020") < usual_s, "clients wait for most of the time"


def test_finished_runs_correct_the_estimate_of_longer_ones() -> None:
    """If a short run took three times as long as expected, a long one will."""
    (short, long) = simulated(2)
    long = long._replace(config=msgspec.structs.replace(long.config, duration_s=1000.0))
    both, countdown = expected_s([short, long], 1), tracking([short, long], Clock())
    short_s = expected_s([short], 1) - START_S
    countdown.started(short)
    countdown.finished(short, {"wall_s": 3 * short_s})
    assert countdown.remaining_s() == pytest.approx(3 * (both - START_S - short_s))


def simulate_at(pace: float, run: RunSpec, countdown: SweepProgress, clock: Clock) -> None:
    """Report the first tenth of a run that takes `pace` seconds for each simulated one."""
    countdown.started(run)
    for simulated_s in (0.5, 1.0):
        clock.now_s += 0.5 * pace
        countdown.advanced(run, simulated_s)


@pytest.mark.parametrize("pace", [0.01, 1, 50])
def test_a_tenth_of_the_first_run_predicts_the_time_of_similar_runs(pace: float) -> None:
    clock, runs = Clock(), simulated(3)
    countdown = tracking(runs, clock)
    simulate_at(pace, runs[0], countdown, clock)
    assert countdown.remaining_s() == pytest.approx((9 + 2 * 10) * pace, rel=0.01)


def test_each_protocol_is_corrected_by_its_own_runs() -> None:
    clock, (fast, other) = Clock(), simulated(2)
    slow = other._replace(config=msgspec.structs.replace(other.config, protocol="spaxos"))
    countdown = tracking([fast, slow], clock)
    simulate_at(1, fast, countdown, clock)
    simulate_at(20, slow, countdown, clock)
    assert countdown.remaining_s() == pytest.approx(9 * 20, rel=0.01), "they run side by side"


def test_a_later_sweep_begins_with_what_an_earlier_one_has_learned() -> None:
    clock, runs, pace = Clock(), simulated(2), Pace()
    simulate_at(20, runs[0], tracking(runs[:1], clock, pace=pace), clock)
    later = tracking(runs[1:], clock, pace=pace)
    assert later.remaining_s() == pytest.approx(START_S + 10 * 20, rel=0.01)


def test_likely_runs_add_to_the_time_but_not_to_the_count() -> None:
    countdown = tracking([], Clock())
    countdown.expect([Forecast(RUNS[0], runs=2, likely_runs=1.0)])
    assert (countdown.runs, countdown.remaining_s()) == (2, expected_s(RUNS))


def test_a_new_forecast_keeps_the_progress_of_an_active_run() -> None:
    clock, runs = Clock(), simulated(1)
    countdown = tracking(runs, clock)
    simulate_at(20, runs[0], countdown, clock)
    countdown.expect(map(Forecast, runs))
    assert countdown.remaining_s() == pytest.approx(9 * 20, rel=0.01)


def test_an_update_takes_as_long_with_many_runs_as_with_few(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Only one run's expected time is computed: before it starts, at its start and at its end."""
    computed = 0
    expected = time_estimate.run_s

    def count(config: RunConfig) -> float:
        nonlocal computed
        computed += 1
        return expected(config)

    monkeypatch.setattr(time_estimate, "run_s", count)
    runs = simulated(500)
    countdown = tracking(runs, Clock())
    for run in runs:
        countdown.started(run)
        countdown.finished(run, {"wall_s": 1.0})
    assert countdown.ended == 500
    assert computed <= 5 * 500
