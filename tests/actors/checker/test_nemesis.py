"""Tests of the nemesis: the timing of its faults, its attacks, and the effect of skipped faults."""

import random
from collections import Counter
from collections.abc import Callable
from itertools import product

import pytest

from actors.checker.faults import FAULTS_S, WAIT_MAX_S, Fault, FaultScheduler
from actors.checker.nemesis import FaultGenerator
from actors.checker.scenarios import SCENARIOS, Case, run_case
from actors.protocols.config import WorkloadConfig
from actors.simulation.simulator import Simulator
from actors.simulation.system import System

SEEDS = 20
ATTACK_SCENARIOS = (
    *("plots", "plots-epoch", "plots-full", "plots-reads", "plots-restarts"),
    *("snapshots", "forgotten", "rivals", "unsynced", "promises", "terms", "transfers"),
    *("limits", "backlogs", "backlogs-idle", "fetches"),
)
OWNER_SCENARIOS = ("skips", "fills", "revokers")
DELAY_SCENARIOS = ("late-answers", "out-of-sequence")
LONG_SCENARIOS = ("outages", "links", "idle", "lagging", "balancing", "successor", "lasting")


class FaultLog:
    """Creates faults that record their name and time when they happen in a simulation."""

    def __init__(self) -> None:
        self.world = Simulator(1)
        self.at: list[tuple[str, float]] = []

    def fault(
        self,
        at_s: float,
        name: str,
        when: Callable[[], bool] | None = None,
        *,
        follows: bool = True,
    ) -> Fault:
        def act() -> None:
            self.at.append((name, self.world.now))

        return Fault(at_s, name, act, when or (lambda: True), follows)

    @property
    def names(self) -> list[str]:
        return [name for name, _ in self.at]


def test_faults_happen_at_their_times() -> None:
    log = FaultLog()
    faults = [log.fault(0.2, "late", follows=False), log.fault(0.1, "early", follows=False)]
    FaultScheduler(log.world, faults).begin()
    log.world.run(1.0)
    assert log.at == [("early", 0.1), ("late", 0.2)]


def test_a_fault_of_an_attack_waits_for_the_previous_one_and_its_condition() -> None:
    log = FaultLog()
    faults = [
        log.fault(0.5, "first", follows=False),
        log.fault(0.15, "second", lambda: log.world.now >= 0.7),
        log.fault(0.1, "third"),
    ]
    schedule = FaultScheduler(log.world, faults)
    schedule.begin()
    log.world.run(0.75)
    assert log.names == ["first", "second"]
    assert schedule.has_attacks_left
    log.world.run(0.25)
    assert log.at == [
        ("first", 0.5),
        ("second", pytest.approx(0.7, abs=0.001)),
        ("third", pytest.approx(0.8, abs=0.001)),
    ]
    assert not schedule.has_attacks_left
    assert schedule.went_as_planned


def test_the_wait_for_a_condition_has_a_timeout() -> None:
    log = FaultLog()
    faults = [log.fault(0.1, "a", follows=False), log.fault(0.1, "b", lambda: False)]
    schedule = FaultScheduler(log.world, faults)
    schedule.begin()
    log.world.run(1.0)
    assert log.at == [("a", 0.1), ("b", pytest.approx(0.2 + WAIT_MAX_S, abs=0.001))]
    assert schedule.attacks_finished
    assert not schedule.went_as_planned


def test_a_skipped_fault_does_not_delay_the_rest_of_an_attack() -> None:
    log = FaultLog()
    attack = [log.fault(0.1, "a", follows=False), log.fault(0.1, "b"), log.fault(0.1, "c")]
    FaultScheduler(log.world, attack).begin(without={1})
    log.world.run(1.0)
    assert log.names == ["a", "c"]


def test_no_fault_happens_after_the_end() -> None:
    log = FaultLog()
    schedule = FaultScheduler(
        log.world,
        [
            log.fault(0.1, "a", follows=False),
            log.fault(0.05, "b", lambda: log.world.now > 0.3),
            log.fault(0.4, "c", follows=False),
        ],
    )
    schedule.begin()
    log.world.run(0.2)
    schedule.end()
    log.world.run(1.0)
    assert log.names == ["a"]


def _draw_faults(scenario: str, seed: int, protocol: str, replicas: int) -> list[Fault]:
    crash_model = next(
        (model for model in ("epoch", "full") if scenario.endswith(model)),
        "full" if scenario == "plots-restarts" else "crash_stop",
    )
    config = WorkloadConfig(
        protocol=protocol, replicas=replicas, clients=3, crash_model=crash_model
    )  # type: ignore[arg-type] # mypy infers str.
    rng = random.Random(seed)
    return list(FaultGenerator(System(config), scenario, rng).faults)


@pytest.mark.parametrize("replicas", [3, 5, 7])
@pytest.mark.parametrize(
    "scenario", [scenario for scenario in SCENARIOS if scenario not in ("all", "none")]
)
@pytest.mark.sampled(every=20, first=9)
def test_every_scenario_has_faults_and_only_some_have_attacks(scenario: str, replicas: int) -> None:
    drawn = [_draw_faults(scenario, seed, "spaxos", replicas) for seed in range(SEEDS)]
    assert all(drawn)
    follow = [any(fault.follows for fault in faults) for faults in drawn]
    has_attacks = scenario in (*ATTACK_SCENARIOS, *OWNER_SCENARIOS, *DELAY_SCENARIOS)
    assert all(follow) if has_attacks else not any(follow)
    begin = [fault.at_s for faults in drawn for fault in faults if not fault.follows]
    last_s = 60.0 if scenario in LONG_SCENARIOS else 2 * FAULTS_S
    assert all(0 <= at_s <= last_s for at_s in begin)
    assert not any(faults[0].follows for faults in drawn)


def test_the_scenario_none_has_no_faults() -> None:
    assert _draw_faults("none", 1, "jpaxos", 3) == []


@pytest.mark.parametrize(
    ("protocol", "scenario"),
    [*product(["jpaxos", "spaxos"], ATTACK_SCENARIOS), *product(["mencius"], OWNER_SCENARIOS)],
)
@pytest.mark.sampled(every=30, first=2)
def test_attacks_finish_and_some_go_as_planned(protocol: str, scenario: str) -> None:
    """Otherwise a fault waits for a condition that never holds."""
    found: Counter[str] = Counter()
    for seed in range(SEEDS):
        found += run_case(Case(seed, protocol, 5, scenario)).coverage
        finished = found["adversarial scenarios finished"]
        if finished >= 3 and found["adversarial scenarios as planned"]:
            return
    raise AssertionError(found)


@pytest.mark.parametrize("scenario", ["views", "plots", "plots-epoch"])
@pytest.mark.long
def test_skipped_faults_do_not_change_the_generated_faults(scenario: str) -> None:
    for seed in range(5):
        case = Case(seed, "jpaxos", 3, scenario)
        all_faults = run_case(case).faults
        assert (
            run_case(case._replace(skipped_faults=frozenset(range(0, len(all_faults), 2)))).faults
            == all_faults
        )


def test_a_fault_may_wait_longer_than_usual() -> None:
    log = FaultLog()
    patient = log.fault(0.1, "a", lambda: False, follows=False)._replace(wait_max_s=0.5)
    FaultScheduler(log.world, [patient]).begin()
    log.world.run(1.0)
    assert log.at == [("a", pytest.approx(0.6, abs=0.001))]


@pytest.mark.parametrize("scenario", ["detours", "isolated"])
@pytest.mark.parametrize("is_skipped", [False, True])
def test_links_stay_cut_only_by_a_listed_fault(scenario: str, *, is_skipped: bool) -> None:
    system = System(WorkloadConfig(protocol="jpaxos", replicas=5, clients=1))
    nemesis = FaultGenerator(system, scenario, random.Random(1))
    if not is_skipped:
        nemesis.faults[-1].act()
    nemesis.cut_lasting_links()
    assert bool(system.world.network.cut) != is_skipped


def test_the_handicaps_of_a_lagging_host_outlast_the_repair() -> None:
    system = System(WorkloadConfig(protocol="spaxos", clients=1))
    nemesis = FaultGenerator(system, "backlogs", random.Random(1))
    for fault in nemesis.faults[1:]:
        if not fault.follows:
            fault.act()
    network = system.world.network
    before = {*network.cut}, {**network.slowed_s}
    network.heal()
    nemesis.cut_lasting_links()
    assert any(before)
    assert (network.cut, network.slowed_s) == before
