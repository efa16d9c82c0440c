"""`paxoscope check`: print the results of deterministic simulation testing.

The command has three modes:

- `run_seeds` runs many cases, and prints the failures, the worst first. Each has the command that
  replays it, and a link to the playground.
- `replay` runs one case, and removes the faults that its failure does not need.
- `test_mutants` tests the checker itself with mutants.
"""

import time
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from rich.table import Table
from rich.text import Text

from actors.checker.mutant import DetectedMutant, find_failing_seed
from actors.checker.mutants import MUTANTS
from actors.checker.scenarios import Case, Outcome, run_case
from actors.checker.violations import Severity, checker_of, proof_of, severity
from actors.notation.formatting import counted
from actors.simulation.trace import Event
from experiments.errors import EXIT_FAILED, ArgumentError
from experiments.extras.checking import case_options, workers
from experiments.extras.checking.case_options import SEED_MAX, describe, playground_link
from experiments.extras.checking.evidence import as_lines, with_causes
from experiments.extras.checking.minimizing import minimize
from experiments.extras.checking.seeds import CheckResult, check_seeds, describe_coverage
from experiments.terminal import Terminal

ALIKE_MAX = 5
"""How many further cases are named after a failure that they resemble."""

_SEVERITY_PHRASES = {
    Severity.SAFETY: "Safety violated in",
    Severity.ERROR: "The protocol raised an exception in",
    Severity.LIVENESS: "Liveness violated in",
    Severity.MEMORY: "Unbounded memory or work in",
}


def parse_seeds(text: str) -> range:
    """Parse `A..B` or `A-B`, which include both ends, or a single seed. Raises InputError."""
    first, dots, last = text.replace("-", "..").partition("..")
    try:
        seeds = range(int(first), int(last if dots else first) + 1)
    except ValueError:
        seeds = range(0)
    if not seeds or seeds[0] < 0 or seeds[-1] > SEED_MAX:
        expected = f"must be A..B with 0 <= A <= B <= {SEED_MAX}, such as 1..1000"
        raise ArgumentError("seeds", text, expected)
    return seeds


# --- Many seeds ---------------------------------------------------------------------------------


def run_seeds(
    protocols: Sequence[str],
    replicas: Sequence[int],
    seeds: range,
    scenario: str,
    address: str | None,
) -> int:
    """Run all cases and print the results, also after an interruption; return the exit code."""
    console = Terminal()
    result = CheckResult()
    began_s = time.monotonic()
    try:
        check_seeds(
            protocols, replicas, seeds, scenario, address=address, console=console, into=result
        )
    finally:
        if result.cases:
            _show_result(console, result, time.monotonic() - began_s)
    return EXIT_FAILED if result.failures else 0


def _show_result(console: Terminal, result: CheckResult, seconds: float) -> None:
    """Print what the cases have covered, one failure of each kind, and a summary."""
    rate = result.cases / seconds if seconds else 0.0
    console.print(f"{result.cases:,} cases in {seconds:.1f} s: {rate:,.1f} cases/s")
    console.print("\n".join(describe_coverage(result.coverage)))
    groups = _group_similar_failures(result.worst_failures)
    for index, (case, *similar_cases) in enumerate(groups):
        worst_problem = result.failures[case][0]  # The problems of a case are sorted by severity.
        _show_failure(console, case, worst_problem, with_proof=index == 0)
        if similar_cases:
            _show_similar_cases(console, similar_cases)
    if result.failures:
        console.print()
    # The playground replays only one log, so it cannot show a case with several consensus groups.
    watchable = (case for case in result.failures if not case.has_groups)
    for command in sorted({case_options.playground_command(case.protocol) for case in watchable}):
        console.print(f"To open these links, start `{command}`.")
    cases_by_severity = Counter(severity(problems[0]) for problems in result.failures.values())
    for kind, count in sorted(cases_by_severity.items()):
        console.print(f"{_SEVERITY_PHRASES[kind]} {counted(count, 'case')}.", style="red")
    console.print(result.summary, style="red" if result.failures else "green")


def _show_failure(console: Terminal, case: Case, problem: str, *, with_proof: bool) -> None:
    """Print the worst problem of a case, and how to replay and watch the case."""
    console.print(f"\n{describe(case)}: {problem}", style="red")
    if with_proof:
        for line in as_lines(proof_of(problem)):
            console.print(line, highlight=False)
    console.print(f"  replay: {case_options.replay_command(case)}", soft_wrap=True)
    if not case.has_groups:  # The playground replays only one log.
        console.print(f"  watch:  {playground_link(case)}", soft_wrap=True)


def _show_similar_cases(console: Terminal, cases: Sequence[Case]) -> None:
    """Name cases that fail like the one just printed, without repeating its protocol."""
    names = [describe(case).removeprefix(f"{case.protocol} ") for case in cases[:ALIKE_MAX]]
    if len(cases) > ALIKE_MAX:
        names.append("...")
    console.print(f"  {len(cases)} more like this: {', '.join(names)}")


def _group_similar_failures(failures: Mapping[Case, str]) -> Iterable[list[Case]]:
    """Group cases by their protocol and by the checker that found their worst violation."""
    groups: dict[tuple[str, str], list[Case]] = {}
    for case, problem in failures.items():
        groups.setdefault((case.protocol, checker_of(problem)), []).append(case)
    return groups.values()


# --- One seed -----------------------------------------------------------------------------------


def replay(case: Case, *, trace: bool) -> int:
    """Run one case, minimize it if it fails, and print the result. `trace` prints all events."""
    console = Terminal(highlight=False, soft_wrap=True)
    outcome = case_options.replay(case)
    if outcome.problems:
        case, _ = minimize(case, outcome)
    events: list[Event] = []
    outcome = run_case(case, events.append)
    if trace:
        console.print("\n".join(map(str, events)))
    injected_faults = {
        number: fault
        for number, fault in enumerate(outcome.faults)
        if number not in case.skipped_faults
    }
    console.print(f"{describe(case)}: {len(injected_faults)} of {len(outcome.faults)} faults")
    for number, fault in injected_faults.items():
        console.print(f"  {number:3} {fault}")
    if outcome.problems:
        _show_violations(console, outcome, events)
        console.print(f"\nsmallest failing case: {case_options.replay_command(case)}")
        if not trace:
            console.print(f"Add --trace to see all {len(events):,} events.")
    else:
        console.print("\n".join(describe_coverage(outcome.coverage)))
        console.print("ok: no violations", style="green")
    if not case.has_groups:  # The playground replays only one log.
        command = case_options.playground_command(case.protocol)
        console.print(f"To watch it, start `{command}` and open {playground_link(case)}")
    return EXIT_FAILED if outcome.problems else 0


def _show_violations(console: Terminal, outcome: Outcome, events: Sequence[Event]) -> None:
    """Print the worst violation with its proof, and the first of each other checker."""
    worst = outcome.problems[0]
    console.print(f"\n{worst}", style="red")
    for line in as_lines(with_causes(proof_of(worst), events)):
        console.print(line)
    by_checker: dict[str, list[str]] = {}
    for problem in outcome.problems[1:]:
        by_checker.setdefault(checker_of(problem), []).append(problem)
    if by_checker:
        console.print("\nOther violations, possibly caused by this one:")
    for first, *further_problems in by_checker.values():
        more = f" (and {len(further_problems):,} more)" if further_problems else ""
        console.print(f"  {first}{more}")


# --- Deliberate bugs ----------------------------------------------------------------------------


def test_mutants(address: str | None) -> int:
    """Print how each mutant is caught. Return the exit code, which is 1 if one survives."""
    console = Terminal()
    table = Table("mutant", "bug", "caught by", "cases", "first failure", box=None)
    survivors = 0
    try:
        with workers.progress_bar(console, "mutants") as progress:
            task = progress.add_task("mutants", total=len(MUTANTS), failed=0)
            for number, caught in workers.results_of(_hunt, range(len(MUTANTS)), address):
                mutant = MUTANTS[number]
                if caught is None:
                    survivors += 1
                    table.add_row(mutant.name, mutant.what, Text("nothing", "red"), "", "")
                else:
                    detection_cells = caught.caught_by, str(caught.seeds), describe(caught.case)
                    table.add_row(mutant.name, mutant.what, *detection_cells)
                progress.update(task, advance=1, failed=survivors)
    finally:
        if tried := table.row_count:
            console.print(table)
            untried_note = "" if tried == len(MUTANTS) else f"; {len(MUTANTS) - tried} not tried"
            console.print(f"{tried - survivors} of {tried} mutants caught{untried_note}")
    return EXIT_FAILED if survivors else 0


def _hunt(number: int) -> tuple[int, DetectedMutant | None]:
    """Return the index of a mutant and its first failing case, if any.

    Workers receive the index, because a mutant holds functions and cannot be pickled.
    """
    return number, find_failing_seed(MUTANTS[number])
