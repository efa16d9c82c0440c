"""`paxoscope check`: simulates many cases in parallel and reports failures.

Each failure is printed with the command that replays it, and with the link that shows it in the
playground. A replay first minimizes the case.
"""

import itertools
import shlex
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from numbers import Integral
from os import PathLike, fspath
from typing import Any
from urllib.parse import urlencode

from rich.progress import BarColumn, MofNCompleteColumn, TimeRemainingColumn
from rich.table import Table
from rich.text import Text

from actors.checker.mutant import DetectedMutant, find_failing_seed
from actors.checker.mutants import MUTANTS
from actors.checker.scenarios import SCENARIOS_IN_TURN, Case, run_case, sizes_in_turn
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from experiments.checking.case_options import SEED_MAX, case_settings, check_names
from experiments.checking.minimizing import minimize
from experiments.errors import EXIT_FAILED, InputError
from experiments.runner.backends import worker_pool
from experiments.runner.local_pool import map_unordered
from experiments.runner.signals import signals_as_exceptions, with_hint
from experiments.terminal import LiveProgress, PlainColumn, Terminal

CASES_PER_TASK = 20
FAILURES_MAX = 20

ALIKE_MAX = 5
"""How many cases to name that fail like the one before."""

TRIES = 3
"""How often to start a task whose worker process or Ray node is lost."""


@dataclass(repr=False)
class Findings:
    """Results of several cases."""

    cases: int = 0
    coverage: Counter[str] = field(default_factory=Counter)
    failures: dict[Case, list[str]] = field(default_factory=dict)
    """The violations of each case that failed."""

    def __repr__(self) -> str:
        """Return how many cases failed, and for each what is wrong and how to replay it."""
        failed = len(self.failures)
        cases = f"{self.cases:,} case{'' if self.cases == 1 else 's'}"
        lines = [f"{cases}, {failed or 'no'} failure{'s' if failed > 1 else ''}"]
        for case, problems in self.failures.items():
            lines += [f"{_describe(case)}: {problems[0]}", f"  replay: {replay_command(case)}"]
        return "\n".join(lines)


# --- Many seeds ---------------------------------------------------------------------------------


def cases(
    protocols: Sequence[str], replicas: Sequence[int], seeds: Iterable[int], scenario: str
) -> Iterator[Case]:
    """Yield the cases to run, alternating between protocols, sizes and, for "all", scenarios.

    Without `replicas`, each seed has two sizes.
    """
    for seed in seeds:
        for protocol, number in itertools.product(protocols, replicas or sizes_in_turn(seed)):
            yield Case(seed, protocol, number, scenario_of(seed, scenario))


def scenario_of(seed: int, scenario: str) -> str:
    """Return the scenario of a seed. For "all", seeds take turns."""
    return SCENARIOS_IN_TURN[seed % len(SCENARIOS_IN_TURN)] if scenario == "all" else scenario


def run_cases(bundle: Sequence[Case]) -> Findings:
    """Run several cases."""
    findings = Findings(len(bundle))
    for case in bundle:
        outcome = run_case(case)
        findings.coverage.update(outcome.coverage)
        if outcome.problems:
            findings.failures[case] = outcome.problems
    return findings


def run_seeds(
    protocols: Sequence[str],
    replicas: Sequence[int],
    seeds: range,
    scenario: str,
    address: str | None,
) -> int:
    """Run all cases, show progress and results, and return the exit code.

    They run on this machine, or on the Ray cluster at `address`. Raises RunFailed if that is
    unavailable, and WorkerLost if the same task is lost repeatedly.
    """
    console, total = Terminal(), Findings()
    # A range of all seeds is too long for `len`.
    number = len(protocols) * (len(replicas) or 2) * (seeds.stop - seeds.start)
    began_s = time.monotonic()
    try:
        simulate(cases(protocols, replicas, seeds, scenario), number, total, console, address)
    finally:  # Show the results also if something ends this early.
        if total.cases:
            _show(console, total, time.monotonic() - began_s, number)
    return EXIT_FAILED if total.failures else 0


def simulate(
    wanted: Iterator[Case], number: int, total: Findings, console: Terminal, address: str | None
) -> None:
    """Run a `number` of cases, show the progress, and add the results to `total`.

    It ends after `FAILURES_MAX` failures.
    """
    bundles = iter(lambda: list(itertools.islice(wanted, CASES_PER_TASK)), [])
    with _progress(console, "cases") as progress:
        task = progress.add_task("cases", total=number, failed=0)
        for found in _each(run_cases, bundles, address):
            total.cases += found.cases
            total.coverage.update(found.coverage)
            total.failures |= found.failures
            progress.update(task, completed=total.cases, failed=len(total.failures))
            if len(total.failures) >= FAILURES_MAX:
                break


def from_program(
    protocols: Sequence[str | PathLike[str]],
    replicas: int | Iterable[int],
    seeds: int | Iterable[int],
    scenario: str,
    address: str | None,
) -> Findings:
    """Run all cases for `paxoscope.check`, and return the results.

    Raises InputError. After Ctrl-C, KeyboardInterrupt contains the results so far.
    """
    names = [PROTOCOLS.name_of(fspath(each)) for each in protocols] or replicated_protocols()
    sizes, numbers = _whole_numbers("replicas", replicas), _whole_numbers("seeds", seeds)
    try:
        check_names(names, sizes, scenario)
    except InputError as error:
        raise InputError(str(error).removeprefix("--")) from error  # It names an option.
    if not numbers:
        raise InputError("seeds: must be at least one, such as range(200)")
    if wrong := [seed for seed in numbers if not 0 <= seed <= SEED_MAX]:
        raise InputError(f"seeds: {wrong[0]}: must be from 0 to {SEED_MAX}")
    total, wanted = Findings(), [*cases(names, sizes, numbers, scenario)]
    with signals_as_exceptions(), with_hint(lambda: repr(total)):
        simulate(iter(wanted), len(wanted), total, Terminal(stderr=True), address)
    return total


def _whole_numbers(name: str, given: int | Iterable[int]) -> list[int]:
    """Return one number, or several, as a list. Raises InputError for anything else."""
    found = [*given] if isinstance(given, Iterable) else [given]
    for each in found:
        if not isinstance(each, Integral):
            raise InputError(f"{name}: {each!r}: must be a whole number, or several in a list")
    return [int(each) for each in found]


def _show(console: Terminal, total: Findings, seconds: float, number: int) -> None:
    """Print the results of the cases run in `seconds`, out of `number`."""
    rate = total.cases / seconds if seconds else 0.0
    console.print(f"{total.cases:,} cases in {seconds:.1f} s: {rate:,.1f} cases/s")
    console.print(f"covered: {_join(total.coverage)}")
    for case, *others in _alike(total.failures):
        console.print(f"{_describe(case)}: {total.failures[case][0]}", style="red")
        console.print(f"  replay: {replay_command(case)}", soft_wrap=True)
        console.print(f"  watch:  {playground_link(case)}", soft_wrap=True)
        if others:
            cases = [_describe(each).removeprefix(f"{case.protocol} ") for each in others]
            rest = ", ..." if len(cases) > ALIKE_MAX else ""
            console.print(f"  {len(cases)} more like this: {', '.join(cases[:ALIKE_MAX])}{rest}")
    for server in sorted({playground_command(case.protocol) for case in total.failures}):
        console.print(f"Links open while `{server}` runs.")
    if failed := len(total.failures):
        ended = "stopped after " if total.cases < number else ""
        console.print(f"{ended}{failed} failure{'' if failed == 1 else 's'}", style="red")
    else:
        only = "" if total.cases == number else f" in {total.cases:,} of {number:,}"
        console.print(f"no failure{only}", style="green")


def _alike(failures: Mapping[Case, Sequence[str]]) -> Iterable[list[Case]]:
    """Group cases by their protocol and by the checker that found the first violation."""
    groups: dict[tuple[str, str], list[Case]] = {}
    for case, problems in failures.items():
        checker = problems[0].partition(":")[0]
        groups.setdefault((case.protocol, checker), []).append(case)
    return groups.values()


# --- One seed -----------------------------------------------------------------------------------


def replay(case: Case, *, trace: bool) -> int:
    """Run one case and print the result. With `trace`, minimize a failure and print all events."""
    if case.seed > SEED_MAX:
        raise InputError(f"--seed {case.seed}: must be at most {SEED_MAX}")
    console = Terminal(highlight=False, soft_wrap=True)
    outcome = run_case(case)
    if unknown := sorted(case.skipped_faults - set(range(len(outcome.faults)))):
        last = f"faults 0 to {len(outcome.faults) - 1}" if outcome.faults else "no faults"
        raise InputError(f"--without {unknown[0]}: this case has {last}")
    if outcome.problems and trace:
        case, _ = minimize(case, outcome)
        console.print(f"smallest failing case: {replay_command(case)}")
    if trace:
        outcome = run_case(case, lambda event: console.print(str(event)))
    console.print(f"{_describe(case)}: {len(outcome.faults) - len(case.skipped_faults)} faults")
    for number, fault in enumerate(outcome.faults):
        if number not in case.skipped_faults:
            console.print(f"  {number:3} {fault}")
    console.print(_join(outcome.coverage))
    for problem in outcome.problems:
        console.print(problem, style="red")
    if not outcome.problems:
        console.print("ok: no violations", style="green")
    console.print(
        f"watch it while `{playground_command(case.protocol)}` runs: {playground_link(case)}",
    )
    return EXIT_FAILED if outcome.problems else 0


def replay_command(case: Case) -> str:
    """Return the command that replays a case."""
    options = itertools.chain(
        *((f"--{name}", value) for name, value in case_settings(case).items())
    )
    return shlex.join(["paxoscope", "check", *options, "--trace"])


def playground_command(protocol: str) -> str:
    """Return the command that serves the links to cases of a protocol."""
    is_shipped = protocol in PROTOCOLS.shipped()
    return "paxoscope playground" + ("" if is_shipped else f" --protocol {protocol}")


def playground_link(case: Case) -> str:
    """Return the address at which `paxoscope playground` shows a case."""
    return playground_address(case_settings(case))


def playground_address(settings: Mapping[str, str]) -> str:
    """Return the address at which `paxoscope playground` shows what the settings select."""
    return f"http://127.0.0.1:8050/playground?{urlencode(settings)}"


# --- Deliberate bugs ----------------------------------------------------------------------------

_MUTANT_BY_NAME = {mutant.name: mutant for mutant in MUTANTS}
"""Worker processes receive only the name, because a mutant contains functions."""


def test_mutants(address: str | None) -> int:
    """Test the checkers with each mutant. Return the exit code, 1 if a mutant is not detected."""
    console = Terminal()
    table = Table("mutant", "what is wrong", "caught by", "seeds", "first case", box=None)
    survivors = 0
    names = [mutant.name for mutant in MUTANTS]
    try:
        with _progress(console, "mutants") as progress:
            task = progress.add_task("mutants", total=len(names), failed=0)
            for name, caught in _each(_hunt, names, address):
                survivors += caught is None
                progress.update(task, advance=1, failed=survivors)
                cells: tuple[Text | str, ...] = (Text("nothing", "red"), "", "")
                if caught:
                    cells = (caught.caught_by, str(caught.seeds), _describe(caught.case))
                table.add_row(name, _MUTANT_BY_NAME[name].what, *cells)
    finally:
        if tried := table.row_count:
            console.print(table)
            rest = "" if tried == len(names) else f"; {len(names) - tried} not tried"
            console.print(f"{tried - survivors} of {tried} mutants caught{rest}")
    return EXIT_FAILED if survivors else 0


def _hunt(name: str) -> tuple[str, DetectedMutant | None]:
    return name, find_failing_seed(_MUTANT_BY_NAME[name])


# --- Options ------------------------------------------------------------------------------------


def parse_seeds(text: str) -> range:
    """Parse `A..B` or `A-B`, which include both ends, or a single seed. Raises InputError."""
    first, dots, last = text.replace("-", "..").partition("..")
    try:
        seeds = range(int(first), int(last if dots else first) + 1)
    except ValueError:
        seeds = range(0)
    if not seeds or seeds[0] < 0 or seeds[-1] > SEED_MAX:
        right = f"must be A..B with 0 <= A <= B <= {SEED_MAX}, such as 1..1000"
        raise InputError(f"--seeds {text}: {right}")
    return seeds


def _each(work: Callable[[Any], Any], items: Iterable[Any], address: str | None) -> Iterator[Any]:
    """Yield the results of `work` for each item, in order of completion."""
    with worker_pool(address) as workers:
        for _, result in map_unordered(workers, work, items, tries=TRIES):
            if isinstance(result, Exception):
                raise result
            if result is not None:
                yield result


def _progress(console: Terminal, what: str) -> LiveProgress:
    columns = (BarColumn(), MofNCompleteColumn(), PlainColumn("{task.fields[failed]} failed"))
    return LiveProgress(PlainColumn(what), *columns, TimeRemainingColumn(), console=console)


def _describe(case: Case) -> str:
    return f"{case.protocol} n = {case.replicas} faults {case.scenario} seed {case.seed}"


def _join(coverage: Mapping[str, int]) -> str:
    return ", ".join(f"{name} {count:,}" for name, count in sorted(coverage.items()))
