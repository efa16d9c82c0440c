"""Spreads the work of the checker over the cores of this machine, or over a Ray cluster."""

from collections.abc import Callable, Iterable, Iterator

from rich.progress import BarColumn, MofNCompleteColumn, TimeRemainingColumn

from experiments.runner.backends import worker_pool
from experiments.runner.simulated.local_pool import Report, Submitted, map_unordered
from experiments.terminal import LiveProgress, PlainColumn, Terminal

TRIES = 3
"""The most attempts at a task whose worker process or Ray node is lost."""


def results_of[T, R](
    work: Callable[[T], R], items: Iterable[T], address: str | None
) -> Iterator[R]:
    """Yield the results of `work` for each item, in order of completion.

    The work runs on the Ray cluster at `address`, or else on this machine. Its first exception is
    raised here.
    """
    with worker_pool(address) as workers:
        for _, result in map_unordered(workers, work, items, tries=TRIES):
            if isinstance(result, Exception):
                raise result
            if not isinstance(result, Submitted | Report):
                yield result


def progress_bar(console: Terminal, what: str) -> LiveProgress:
    """Return a progress bar whose tasks have the field `failed`."""
    columns = (BarColumn(), MofNCompleteColumn(), PlainColumn("{task.fields[failed]} failed"))
    return LiveProgress(PlainColumn(what), *columns, TimeRemainingColumn(), console=console)
