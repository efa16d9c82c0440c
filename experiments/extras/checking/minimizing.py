"""Makes failing test cases smaller, so that people understand them.

Minimizing first skips faults and then reduces the number of requests, as long as the worst
violation stays, or a worse one appears. So a safety violation never shrinks to a mere stall.
"""

from actors.checker.scenarios import Case, Outcome, run_case
from actors.checker.violations import checker_of, severity


def minimize(case: Case, outcome: Outcome) -> tuple[Case, Outcome]:
    """Return a case that fails as badly as `case`, with fewer faults and requests if there is one.

    `outcome` is the outcome of `case`. The smaller case is returned with its own outcome.
    """
    case, outcome = _skip_faults(case, outcome)
    return _reduce_requests(case, outcome)


def _skip_faults(case: Case, outcome: Outcome) -> tuple[Case, Outcome]:
    """Skip all faults if the case still fails then, or else each fault that it does not need."""
    faults = range(len(outcome.faults))
    # Messages are lost and delayed even without a fault.
    without_faults = case._replace(skipped_faults=frozenset(faults))
    new_outcome = run_case(without_faults)
    if _is_as_bad(new_outcome, outcome):
        return without_faults, new_outcome
    for fault in faults:
        smaller = case._replace(skipped_faults=case.skipped_faults | {fault})
        new_outcome = run_case(smaller)
        if _is_as_bad(new_outcome, outcome):
            case, outcome = smaller, new_outcome
    return case, outcome


def _reduce_requests(case: Case, outcome: Outcome) -> tuple[Case, Outcome]:
    """Return the first case that fails as badly, trying 1 request and doubling up to half."""
    halvings_max = case.requests.bit_length() - 1  # This many leave a single request.
    for halvings in range(halvings_max, 0, -1):
        smaller = case._replace(requests=case.requests // 2**halvings)
        new_outcome = run_case(smaller)
        if _is_as_bad(new_outcome, outcome):
            return smaller, new_outcome
    return case, outcome


def _is_as_bad(outcome: Outcome, baseline: Outcome) -> bool:
    """Return whether `outcome` breaks the same rule as the worst of `baseline`, or a graver one."""
    if not baseline.problems:
        return False
    worst = baseline.problems[0]
    return any(
        checker_of(problem) == checker_of(worst) or severity(problem) < severity(worst)
        for problem in outcome.problems
    )
