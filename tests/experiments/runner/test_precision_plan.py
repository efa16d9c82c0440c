import io
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest
from msgspec.structs import replace

from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.ratio import times_of
from experiments.analysis.sweep import Sweep
from experiments.errors import RunFailed
from experiments.metrics.run_result import RunResult
from experiments.runner.outcome import print_outcome
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_run import run_suite
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig
from experiments.terminal import Terminal
from tests.support.fake_backend import FakeBackend, measured, use_fake_backends

SUITE = Suite(
    name="s",
    precision=5.0,
    repeats_max=12,
    base={
        "warmup_s": 0.2,
        "duration_s": 0.5,
        "cooldown_s": 0.1,
        "clients": 1000,
        "batch_bytes_max": 512,  # Otherwise, all clients may get their replies together.
        "dissemination_batch_bytes_max": 512,
    },
    axes={"protocol": ["jpaxos", "spaxos"]},
)

Behaviour = Callable[[RunConfig], RunResult]


def scattered(spaxos: float, jpaxos: float = 0.0, faster: float = 0.0) -> Behaviour:
    """Return runs whose throughput scatters by the given share for each protocol.

    S-Paxos is faster than JPaxos by the share `faster`.
    """

    def behave(config: RunConfig) -> RunResult:
        found = measured(config)
        is_spaxos = config.protocol == "spaxos"
        share = (spaxos if is_spaxos else jpaxos) * (config.seed % 3 - 1) + is_spaxos * faster
        timeline = found.tables["timeline"]
        changed = timeline.assign(completed=(timeline["completed"] * (1 + share)).astype(int))
        return found._replace(tables={**found.tables, "timeline": changed})

    return behave


CLOSE = scattered(0.03, 0.03, faster=0.07)


class Sweeps:
    """Sweeps into one folder, as `paxoscope run` does, and what they print."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.screen = io.StringIO()

    def run(self, behave: Behaviour, suite: Suite = SUITE) -> list[str]:
        """Run what is missing; return the protocols of these runs in order."""
        backend = FakeBackend(behave)
        use_fake_backends(lambda _: backend)
        console = Terminal(file=self.screen, width=200)
        ended = run_suite(prepare_sweep(suite, self.folder), console)
        assert ended.is_complete
        print_outcome(console, Sweep.read(self.folder), ended.runs)
        return [config.protocol for config in backend.ran]


@pytest.fixture
def sweeps(tmp_path: Path) -> Sweeps:
    return Sweeps(tmp_path / "results")


@pytest.mark.system
def test_a_point_runs_until_it_is_as_exact_as_asked(sweeps: Sweeps) -> None:
    ran = sweeps.run(scattered(0.03))
    assert Counter(ran) == {"jpaxos": 3, "spaxos": 5}
    points = aggregate_repeats(store.read_runs(sweeps.folder))
    for point in points.to_dict("records"):
        low, high = times_of(point, point, "throughput_rps").interval[1:]
        assert 0.9 < low <= high < 1.1


@pytest.mark.long
def test_every_point_has_an_interval_before_one_gets_more_runs(sweeps: Sweeps) -> None:
    assert {*sweeps.run(scattered(0.05))[6:]} == {"spaxos"}


@pytest.mark.long
def test_an_inconclusive_comparison_gets_more_runs_of_exact_points(sweeps: Sweeps) -> None:
    alone = Counter(sweeps.run(scattered(0.03, 0.03, faster=0.5)))
    compared = Sweeps(sweeps.folder.with_name("compared"), sweeps.monkeypatch)
    ran = Counter(compared.run(CLOSE))
    assert ran["spaxos"] > alone["spaxos"]
    assert "more runs to compare with jpaxos" in compared.screen.getvalue()
    assert "overlap" not in compared.screen.getvalue()


@pytest.mark.long
def test_a_comparison_that_stays_inconclusive_is_named(sweeps: Sweeps) -> None:
    few = replace(SUITE, repeats_max=5)
    sweeps.run(CLOSE, few)
    text = " ".join(sweeps.screen.getvalue().split())
    assert "after 5 runs, but its interval overlaps with jpaxos" in text


@pytest.mark.long
def test_a_finished_point_runs_again_if_a_new_protocol_is_compared_with_it(
    sweeps: Sweeps,
) -> None:
    sweeps.run(CLOSE, replace(SUITE, axes={"protocol": ["spaxos"]}))
    assert "spaxos" in sweeps.run(CLOSE)


@pytest.mark.long
def test_a_point_that_stays_inexact_says_why(sweeps: Sweeps) -> None:
    assert Counter(sweeps.run(scattered(0.2))) == {"jpaxos": 3, "spaxos": 12}
    text = " ".join(sweeps.screen.getvalue().split())
    reason = "after 12 runs, because single runs differ by 17%"
    assert f"protocol=spaxos: throughput within 20.1% {reason}" in text


@pytest.mark.long
def test_a_sweep_shows_how_exact_its_points_are_and_how_many_runs_they_need(
    sweeps: Sweeps,
) -> None:
    sweeps.run(scattered(0.03))
    text = sweeps.screen.getvalue()
    assert "[1/6] " in text
    assert "throughput within 11.1%, 3 more runs" in text
    assert "[8/8] " in text


@pytest.mark.long
def test_a_finished_sweep_runs_nothing_and_a_stricter_one_only_what_is_missing(
    sweeps: Sweeps,
) -> None:
    rough = replace(SUITE, precision=10.0)
    before = Counter(sweeps.run(scattered(0.02), rough))
    assert sweeps.run(scattered(0.02), rough) == []
    more = Counter(sweeps.run(scattered(0.02)))
    assert set(more) == {"spaxos"}
    (spaxos,) = (
        each
        for each in aggregate_repeats(store.read_runs(sweeps.folder)).to_dict("records")
        if each["protocol"] == "spaxos"
    )
    assert spaxos["repeats"] == before["spaxos"] + more["spaxos"]


@pytest.mark.long
def test_runs_of_a_suite_without_a_precision_count(sweeps: Sweeps) -> None:
    sweeps.run(scattered(0.0), replace(SUITE, precision=0.0, repeats=2))
    assert len(sweeps.run(scattered(0.0))) == 2


@pytest.mark.long
def test_a_point_whose_runs_all_fail_is_given_up_and_retried_by_the_next_sweep(
    sweeps: Sweeps,
) -> None:
    def fail(config: RunConfig) -> RunResult:
        if config.protocol == "spaxos":
            raise RunFailed("no quorum")
        return measured(config)

    assert Counter(sweeps.run(fail)) == {"jpaxos": 3, "spaxos": 3}
    assert sweeps.run(measured) == ["spaxos"] * 3


def test_runs_that_are_under_way_count_when_a_point_is_given_up() -> None:
    plan = PrecisionPlan(replace(SUITE, axes={}), {})
    first, second = plan.ask({"ray"}), plan.ask({"ray"})
    for run, left in ((first, 1), (second, 1)):
        plan.tell(run, {"outcome": "failed: no quorum", "safety": ""})
        assert len(plan.ready()) == left


@pytest.mark.system
def test_a_point_with_too_few_valid_runs_says_so(sweeps: Sweeps) -> None:
    assert len(sweeps.run(measured, replace(SUITE, repeats_max=1))) == 2
    reason = "throughput has no reliable interval, because it rests on 1 valid run"
    assert f"protocol=spaxos: {reason}" in " ".join(sweeps.screen.getvalue().split())


@pytest.mark.long
def test_a_failed_run_is_replaced_by_another_one(sweeps: Sweeps) -> None:
    def fail_once(config: RunConfig) -> RunResult:
        if config.protocol == "spaxos" and config.seed == 2:
            raise RunFailed("no quorum")
        return measured(config)

    assert Counter(sweeps.run(fail_once)) == {"jpaxos": 3, "spaxos": 4}


@pytest.mark.long
def test_a_damaged_run_is_retried(sweeps: Sweeps) -> None:
    sweeps.run(measured)
    damaged = next((sweeps.folder / "latency").iterdir())
    damaged.write_bytes(b"")
    assert len(sweeps.run(measured)) == 1
    store.latency(sweeps.folder)


@pytest.mark.system
def test_a_deterministic_simulated_point_runs_once(sweeps: Sweeps) -> None:
    base = SUITE.base | {"backend": "simulation", "network_delay_ms": 1.0}
    fixed = replace(SUITE, base=base | {"run_length": "fixed"})
    assert Counter(sweeps.run(measured, fixed)) == {"jpaxos": 1, "spaxos": 1}


@pytest.mark.long
def test_a_run_whose_results_depend_on_its_length_is_not_exact(sweeps: Sweeps) -> None:
    """Otherwise a precision below 5%, with which runs have a fixed length, would always do."""

    def speed_up(config: RunConfig) -> RunResult:
        found = measured(config)
        latency = found.tables["latency"]
        faster = latency.assign(count=latency["count"] * (20 + latency["bin"]))
        return found._replace(tables={**found.tables, "latency": faster})

    base = SUITE.base | {"backend": "simulation", "network_delay_ms": 1.0, "duration_s": 0.6}
    assert len(sweeps.run(speed_up, replace(SUITE, base=base, precision=2.0))) == 2
    reason = "after 1 run, because it depends on the length of the run; set a longer duration_s"
    text = " ".join(sweeps.screen.getvalue().split())
    assert f"protocol=spaxos: throughput within 4.1% {reason}" in text


@pytest.mark.system
def test_a_run_that_was_not_steady_in_time_says_so(sweeps: Sweeps) -> None:
    base = SUITE.base | {"backend": "simulation", "network_delay_ms": 1.0}
    assert len(sweeps.run(measured, replace(SUITE, base=base))) == 2
    reason = "because the run ended before it was steady; set a longer duration_s"
    assert reason in " ".join(sweeps.screen.getvalue().split())


@pytest.mark.long
def test_long_simulations_start_first(sweeps: Sweeps) -> None:
    base = SUITE.base | {"backend": "simulation", "network_delay_ms": 1.0}
    hosts = {"jpaxos": 3, "spaxos": 9, "pigpaxos": 3}
    cases = {name: {"protocol": name, "replicas": count} for name, count in hosts.items()}
    assert sweeps.run(measured, replace(SUITE, base=base, axes={}, cases=cases))[0] == "spaxos"
