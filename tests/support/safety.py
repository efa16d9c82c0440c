"""Failures after which a test is never run again: violations of safety, and stalls."""

from pathlib import Path

from actors.faults.tolerance import NEVER_RECOVERED
from actors.protocols.verdict.safety_check import OK
from experiments.storage.table_files import ResultsError


class SafetyViolation(AssertionError):  # noqa: N818 # It is named after what it reports.
    """A run violated safety. However rare that is, no load of the machine excuses it."""


def assert_safe(*verdicts: str) -> None:
    """Assert that there are safety verdicts, and that all of them are "ok".

    Raise SafetyViolation for a violation. A run that failed has an empty verdict, which is an
    ordinary AssertionError. Call this before other assertions, which could hide a violation.
    """
    _assert_no_violation(*verdicts)
    assert set(verdicts) == {OK}, f"a run has no safety verdict: {verdicts}"


def assert_no_stored_violation(folder: Path) -> None:
    """Raise an error if a result folder below `folder` has a run that was unsafe, or stalled."""
    from experiments.storage import store  # Imports pandas, which many tests do not need.

    for path in sorted(folder.rglob(store.RUNS_FILE)):
        try:
            runs = store.all_runs(path)
        except ResultsError:  # No run has ended yet, or the test has damaged the folder.
            continue
        _assert_no_violation(*runs["safety"])
        for reason in (*runs["outcome"], *runs["outage"]):
            assert NEVER_RECOVERED not in str(reason), reason


def _assert_no_violation(*verdicts: str) -> None:
    violations = [verdict for verdict in verdicts if verdict not in (OK, "")]
    if violations:
        raise SafetyViolation("\n".join(violations))
