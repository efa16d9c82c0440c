"""Executes a run outside any folder, such as a pilot, with the retries that any run gets."""

from collections.abc import Callable, Iterable, Iterator

from experiments.runner.events import Ended, RunEvent
from experiments.runner.judge import Attempt, Budget, Retry, judge
from experiments.runner.run_rows import with_bottleneck
from experiments.suite import RunSpec
from experiments.suite.fitted import fit


def last_attempt(run_all: Callable[[Iterable[RunSpec]], Iterator[RunEvent]], run: RunSpec) -> Ended:
    """Execute a run with a backend's `run_all` until it gets no retry. Ignore disturbance."""
    budget = Budget()
    while True:
        (ended,) = (event for event in run_all([run]) if isinstance(event, Ended))
        row = with_bottleneck(ended.run.config, ended.result) | {"badness": 0.0}
        attempt = Attempt(ended.run, row, ended.incident)
        verdict = judge(attempt, budget)
        if not (isinstance(verdict, Retry) and verdict.granted_by):
            return ended
        budget.spend(attempt, verdict)
        run = ended.run._replace(config=fit(ended.run.config, verdict.changes))
