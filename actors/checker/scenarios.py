"""The cases of the checker: a system, its network and its faults, all drawn from one seed.

`paxoscope check` lets consecutive seeds cycle through the general scenarios. That cycle is called
the *rotation*.
"""

import random
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from actors.checker.case_run import CaseRun
from actors.checker.failures import describe_failure
from actors.checker.groups import GroupsRecorder
from actors.checker.nemesis import CATALOGUE, FaultGenerator
from actors.checker.nemesis.extra import EXTRA
from actors.checker.nemesis.general import GENERAL
from actors.checker.recorder import Recorder
from actors.checker.settings import draw_config
from actors.checker.violations import worst_first
from actors.protocols.config import WorkloadConfig
from actors.protocols.quorums import Grid
from actors.protocols.registry import PROTOCOLS
from actors.simulation.recording import Recording
from actors.simulation.simulator import Simulator, gc_disabled
from actors.simulation.system import System
from actors.simulation.trace import Log

REQUESTS = 50
"""The default of `Case.requests`. The faults go on for a while until half of them are answered."""

SCENARIOS = {
    "all": "All scenarios below except none, in turn.",
    **{name: scenario.description for name, scenario in CATALOGUE.items()},
}
"""The description of each kind of faults, by name."""

SCENARIOS_IN_TURN = (
    *(name for name in GENERAL if name != "none"),
    "plots-epoch",  # It runs twice, because it needs more cases than others to find a bug.
)
"""The scenarios of one rotation."""

_SHARED_WITH_SWARM = frozenset(
    ("network", "views", "crash", "epoch", "full", "slow", "connections", "outages")
)
"""These scenarios need few cases, because their faults wait for no rare state."""


def extra_scenarios(protocol: str) -> list[str]:
    """Return the scenarios that the last seed of each rotation runs in addition to its own."""
    declaration = PROTOCOLS.find(protocol)
    return [name for name, scenario in EXTRA.items() if scenario.applies_to(declaration)]


def sizes_in_turn(seed: int, protocol: str) -> tuple[int, int]:
    """Return two numbers of replicas to check a seed with.

    Every eighth rotation has 7 in place of 5. Such systems take twice as long as the others, but
    only their grid quorums are not square. Quorum reads depend on that shape, so a protocol with a
    grid runs the attacks on reads with 7 in every other rotation.
    """
    rotation, turn = divmod(seed, len(SCENARIOS_IN_TURN))
    period = 2 if SCENARIOS_IN_TURN[turn] == "plots-reads" and _has_grid(protocol) else 8
    if rotation % period == 1:
        return 3, 7
    return 3, 5


def _has_grid(protocol: str) -> bool:
    quorums = PROTOCOLS.find(protocol).quorums
    return isinstance(quorums, type) and issubclass(quorums, Grid)


def scenarios_by_size(seed: int, sizes: Sequence[int]) -> list[tuple[str, int]]:
    """Return the scenario that a seed of the rotation runs with each number of replicas.

    Some scenarios give one of several sizes to `swarm`, which combines the most features. In two of
    three rotations that is the largest size, where two hosts can fail at once.
    """
    rotation, turn = divmod(seed, len(SCENARIOS_IN_TURN))
    own = SCENARIOS_IN_TURN[turn]
    if own not in _SHARED_WITH_SWARM or len(set(sizes)) == 1:
        return [(own, size) for size in sizes]
    shared = min(sizes) if rotation % 3 == 1 else max(sizes)
    return [("swarm" if size == shared else own, size) for size in sizes]


class Case(NamedTuple):
    """One simulated run of the checker. Equal cases produce exactly the same events."""

    seed: int
    """The seed that determines all random choices, such as faults and delays."""
    protocol: str
    """The name of the protocol under test."""
    replicas: int = 3
    """The number of replicas."""
    scenario: str = "all"
    """The kind of faults to inject, as in `paxoscope check --faults`."""
    requests: int = REQUESTS
    """The number of requests, as in `paxoscope check --requests`."""
    skipped_faults: frozenset[int] = frozenset()
    """The indices of the faults to skip, used to shrink a failure to the fewest faults."""

    @property
    def has_groups(self) -> bool:
        """Whether the case runs several groups (Multi-Raft) instead of a single log."""
        _, _, config = _draw_settings(self)
        return config.group_count > 1


class Outcome(NamedTuple):
    """Result of a case."""

    problems: list[str]
    """Violations, one line each, the worst first. Empty if the case passed."""
    faults: list[str]
    """Descriptions of the faults, by number."""
    coverage: Counter[str]
    """How often the case reached each kind of event, such as a restart."""


@gc_disabled()
def run_case(case: Case, log: Log | None = None, recording: Recording | None = None) -> Outcome:
    """Run a case and check its history."""
    try:
        _, run = set_up(case, log, recording)
    except Exception as error:  # A replica cannot be created.
        return Outcome([describe_failure(error, case.protocol)], faults=[], coverage=Counter())
    problems = worst_first(run.execute())
    return Outcome(problems, run.faults(), run.coverage())


def _draw_settings(case: Case) -> tuple[random.Random, str, WorkloadConfig]:
    """Return the source of all further draws, the name of the scenario, and the settings."""
    # Seed 7 is a different case for each protocol and number of replicas.
    rng = random.Random(f"{case.seed} {case.protocol} {case.replicas} {case.scenario}")  # noqa: S311 - reproducible by design.
    name = _draw_scenario(rng) if case.scenario == "all" else case.scenario
    settings = CATALOGUE[name].settings
    return rng, name, draw_config(case.seed, case.protocol, case.replicas, settings, rng)


def set_up(
    case: Case, log: Log | None = None, recording: Recording | None = None
) -> tuple[System, CaseRun]:
    """Draw the settings, the network and the faults of a case, without running it."""
    rng, name, config = _draw_settings(case)
    scenario = CATALOGUE[name]
    # Encoding every message tests that it fits a frame, but is slow. So only some cases do.
    is_encoded = case.seed % 16 == 0 or scenario.is_encoded
    world = Simulator(
        case.seed,
        scenario.network(rng),
        log,
        frame_bytes_max=config.frame_bytes_max if is_encoded else None,
        recording=recording,
        messages=PROTOCOLS.find(case.protocol).messages,
    )
    recorder_type = Recorder if config.group_count == 1 else GroupsRecorder
    recorder = recorder_type(config, lambda: world.now, varies_snapshots=scenario.varies_snapshots)
    system = System(config, world=world, recorder=recorder)
    nemesis = FaultGenerator(system, name, rng)
    return system, CaseRun(system, recorder, nemesis, case.requests, case.skipped_faults)


def _draw_scenario(rng: random.Random) -> str:
    """Draw the scenario of a case of `all`."""
    name = rng.choice(("network", "views", "crash", "epoch", "full", "slow", "plots"))
    if name == "plots":
        return rng.choice(("plots", "plots-epoch", "plots-full"))
    return name
