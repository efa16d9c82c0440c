"""Makes failing test cases smaller, so that people understand them.

It skips faults and requests, as long as the same checker finds something.
"""

from actors.checker.scenarios import Case, Outcome, run_case


def minimize(case: Case, outcome: Outcome) -> tuple[Case, Outcome]:
    """Return a case that fails like `case`, with fewer faults and requests if there is one.

    `outcome` is the outcome of `case`. The result comes with its own.
    """
    failed = _failed_checkers(outcome)
    smallest = case, outcome

    def fails(smaller: Case) -> bool:
        nonlocal smallest
        found = run_case(smaller)
        if has_failed := bool(_failed_checkers(found) & failed):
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


def _failed_checkers(outcome: Outcome) -> set[str]:
    return {problem.partition(":")[0] for problem in outcome.problems}
