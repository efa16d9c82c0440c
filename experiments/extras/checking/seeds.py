"""Deterministic simulation testing: runs the cases of many seeds, and collects their failures.

A case is given by a seed, a protocol, a replica count (its size) and a scenario. With the scenario
"all", consecutive seeds cycle through `SCENARIOS_IN_TURN`. The last seed of each such *rotation*
also runs the specialized scenarios of its protocol, the *extra* ones.
"""

import itertools
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from actors.checker.scenarios import (
    SCENARIOS_IN_TURN,
    Case,
    extra_scenarios,
    run_case,
    scenarios_by_size,
    sizes_in_turn,
)
from actors.checker.violations import severity
from actors.notation.formatting import counted
from actors.protocols.registry import replicated_protocols
from experiments.errors import ArgumentError
from experiments.extras.checking import workers
from experiments.extras.checking.case_options import SEED_MAX, check_names, describe, replay_command
from experiments.terminal import Terminal

CASES_PER_TASK = 20
FAILURES_MAX = 20

_EXPECTED = {
    "crashes": ("crash", "crashes"),
    "restarts": ("restart", "restarts"),
    "views started": ("election", "elections"),
    "snapshots installed": ("snapshot transfer", "snapshot transfers"),
    "local reads": ("local read", "local reads"),
}
"""Keys of `Outcome.coverage` whose absence matters, with their singular and plural."""


@dataclass(repr=False)
class CheckResult:
    """The outcome of testing protocols by deterministic simulation.

    `paxoscope.check` returns this. It is falsy if a case failed. Print it to see the worst
    violation of each failing case, and the command that replays it.
    """

    cases: int = 0
    """How many cases have run."""
    coverage: Counter[str] = field(default_factory=Counter)
    """How often the cases reached each kind of event, such as a restart."""
    failures: dict[Case, list[str]] = field(default_factory=dict)
    """The violations of each case that failed, the worst first."""
    planned: int = 0
    """How many cases were asked for. Fewer run if the check stops early."""

    def __bool__(self) -> bool:
        return not self.failures

    def __repr__(self) -> str:
        """Return how many cases failed, and for each its worst violation and how to replay it."""
        lines = [self.summary]
        for case, problem in self.worst_failures.items():
            lines += [f"{describe(case)}: {problem}", f"  replay: {replay_command(case)}"]
        return "\n".join(lines)

    @property
    def worst_failures(self) -> dict[Case, str]:
        """The worst violation of each case that failed: safety first, and then by seed."""
        worst = {case: problems[0] for case, problems in self.failures.items()}
        in_order = sorted(worst, key=lambda case: (severity(worst[case]), case.seed))
        return {case: worst[case] for case in in_order}

    @property
    def summary(self) -> str:
        """How many cases have run, and how many of them failed."""
        failed, planned = len(self.failures), max(self.planned, self.cases)
        ran = f"{self.cases:,} of " if self.cases < planned else ""
        failures = counted(failed, "failure") if failed else "no failure"
        return f"{ran}{counted(planned, 'case')}, {failures}"


def check_seeds(
    protocols: Sequence[str],
    replicas: Sequence[int],
    seeds: Sequence[int],
    scenario: str,
    *,
    address: str | None,
    console: Terminal,
    into: CheckResult,
) -> None:
    """Run the cases of these seeds, and stop early when `FAILURES_MAX` of them have failed.

    Empty `protocols` means all built-in ones. The cases run on this machine, or on the Ray cluster
    at `address`. The results are added to `into` as they arrive, so an interruption loses none.
    Raise InputError for invalid input, RunFailed if the cluster is unavailable, and WorkerLost if
    the same task is lost repeatedly.
    """
    protocols = protocols or replicated_protocols()
    check_names(protocols, replicas, scenario)
    into.planned = _count_cases(protocols, replicas, seeds, scenario)
    bundles = _bundle(cases(protocols, replicas, seeds, scenario))
    with workers.progress_bar(console, "cases") as progress:
        task = progress.add_task("cases", total=into.planned, failed=0)
        for result in workers.results_of(run_cases, bundles, address):
            into.cases += result.cases
            into.coverage.update(result.coverage)
            into.failures |= result.failures
            progress.update(task, completed=into.cases, failed=len(into.failures))
            if len(into.failures) >= FAILURES_MAX:
                break


def _bundle(all_cases: Iterator[Case]) -> Iterator[list[Case]]:
    """Yield the cases in lists of `CASES_PER_TASK`, one list per worker task."""
    while bundle := list(itertools.islice(all_cases, CASES_PER_TASK)):
        yield bundle


def _count_cases(
    protocols: Sequence[str], replicas: Sequence[int], seeds: Sequence[int], scenario: str
) -> int:
    """Return the number of cases to run, without generating them.

    Raise ArgumentError if there is no seed, or an invalid one.
    """
    usual = len(protocols) * _count_seeds(seeds)
    extra_per_rotation = sum(len(extra_scenarios(protocol)) for protocol in protocols)
    extra = _count_rotation_ends(seeds, scenario) * extra_per_rotation
    sizes = replicas or sizes_in_turn(seeds[0], protocols[0])  # Every seed has equally many.
    return len(sizes) * (usual + extra)


def _count_seeds(seeds: Sequence[int]) -> int:
    """Return the number of seeds. Raise ArgumentError if there is none, or an invalid one."""
    if not seeds:
        raise ArgumentError("seeds", seeds, "must be at least one seed, such as range(200)")
    # A range may be too long for a loop, so only its ends are validated.
    to_validate = (seeds[0], seeds[-1]) if isinstance(seeds, range) else seeds
    for seed in to_validate:
        if not 0 <= seed <= SEED_MAX:
            raise ArgumentError("seeds", seed, f"must be from 0 to {SEED_MAX}")
    if isinstance(seeds, range):
        return seeds.index(seeds[-1]) + 1  # `len` overflows for the range of all seeds.
    return len(seeds)


def _count_rotation_ends(seeds: Sequence[int], scenario: str) -> int:
    """Return how many seeds run the extra scenarios."""
    if not isinstance(seeds, range):
        return sum(1 for seed in seeds if _ends_rotation(seed, scenario))
    # A range may be too long for a loop. But its scenarios repeat after `period` seeds. So test
    # only the first `period` seeds, and let each count for all that repeat its scenario.
    period = len(SCENARIOS_IN_TURN)
    return sum(
        len(seeds[position::period])
        for position, seed in enumerate(seeds[:period])
        if _ends_rotation(seed, scenario)
    )


def cases(
    protocols: Sequence[str], replicas: Sequence[int], seeds: Iterable[int], scenario: str
) -> Iterator[Case]:
    """Yield the cases to run, alternating between protocols, sizes and, for "all", scenarios.

    Without `replicas`, each seed has two sizes.
    """
    for seed in seeds:
        for protocol in protocols:
            sizes = replicas or sizes_in_turn(seed, protocol)
            if scenario == "all":
                usual = scenarios_by_size(seed, sizes)
            else:
                usual = [(scenario, size) for size in sizes]
            extra = extra_scenarios(protocol) if _ends_rotation(seed, scenario) else []
            for scenario_name, size in (*usual, *itertools.product(extra, sizes)):
                yield Case(seed, protocol, size, scenario_name)


def _ends_rotation(seed: int, scenario: str) -> bool:
    """Return whether a seed ends a rotation, and so runs the extra scenarios besides its own."""
    return scenario == "all" and (seed + 1) % len(SCENARIOS_IN_TURN) == 0


def scenario_of(seed: int, scenario: str) -> str:
    """Return the scenario of a seed. For "all", seeds take turns."""
    return SCENARIOS_IN_TURN[seed % len(SCENARIOS_IN_TURN)] if scenario == "all" else scenario


def run_cases(bundle: Sequence[Case]) -> CheckResult:
    """Run several cases."""
    result = CheckResult(len(bundle))
    for case in bundle:
        outcome = run_case(case)
        result.coverage.update(outcome.coverage)
        if outcome.problems:
            result.failures[case] = outcome.problems
    return result


def describe_coverage(coverage: Mapping[str, int]) -> list[str]:
    """Return one line with the events that the cases reached, and one with the missed events."""
    nouns = {
        "requests": ("answered request", "answered requests"),
        **_EXPECTED,
        "cases with groups": ("case with groups", "cases with groups"),
    }
    seen = [counted(coverage[key], *noun) for key, noun in nouns.items() if coverage.get(key)]
    unseen = [many for key, (_, many) in _EXPECTED.items() if not coverage.get(key)]
    lines = []
    if seen:
        lines.append(f"Tested with {', '.join(seen)}.")
    if unseen:
        lines.append(f"Not exercised: {', '.join(unseen)}.")
    return lines
