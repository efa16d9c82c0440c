"""Tests the checker itself: it must find the deliberate bug of each mutant."""

from collections.abc import Generator

from actors.checker.mutant import DetectedMutant, Mutant, find_failing_seed
from actors.checker.mutants import MUTANTS
from experiments.checking import workers
from experiments.terminal import Terminal


def check_mutants(
    address: str | None, console: Terminal
) -> Generator[tuple[Mutant, DetectedMutant | None], None, None]:
    """Yield each mutant with how it was caught, or with None if it survived. Show the progress."""
    survivors = 0
    with workers.progress_bar(console, "mutants") as progress:
        task = progress.add_task("mutants", total=len(MUTANTS), failed=0)
        for number, caught in workers.results_of(_hunt, range(len(MUTANTS)), address):
            survivors += caught is None
            progress.update(task, advance=1, failed=survivors)
            yield MUTANTS[number], caught


def _hunt(number: int) -> tuple[int, DetectedMutant | None]:
    """Search a failing case. Workers receive only a number, because a mutant has functions."""
    return number, find_failing_seed(MUTANTS[number])
