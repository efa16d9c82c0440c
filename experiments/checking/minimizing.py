"""Makes failing test cases smaller, so that people understand them.

It skips faults and requests, as long as the worst violation stays, or a worse one appears. So a
violation of safety never shrinks to a mere stall.
"""

from actors.checker.scenarios import Case, Outcome, run_case
from actors.checker.violations import checker_of, severity


def minimize(case: Case, outcome: Outcome) -> tuple[Case, Outcome]:
    """Return a case that fails as badly as `case`, with fewer faults and requests if there is one.

    `outcome` is the outcome of `case`. The result comes with its own.
    """
    smallest = case, outcome

    def fails(smaller: Case) -> bool:
        nonlocal smallest
        found = run_case(smaller)
        if has_failed := _is_as_bad(found, smallest[1]):
            smallest = smaller, found
        return has_failed

    faults = range(len(outcome.faults))
    # Messages are also lost and late without any fault.
    if not fails(case._replace(skipped_faults=frozenset(faults))):
        for fault in faults:
            skipped = smallest[0].skipped_faults | {fault}
            fails(case._replace(skipped_faults=skipped))
    case, _ = smallest
    halvings = range(case.requests.bit_length() - 1, 0, -1)
    any(fails(case._replace(requests=case.requests >> times)) for times in halvings)
    return smallest


def _is_as_bad(outcome: Outcome, other: Outcome) -> bool:
    return any(
        checker_of(problem) == checker_of(worst) or severity(problem) < severity(worst)
        for worst in other.problems[:1]
        for problem in outcome.problems
    )
