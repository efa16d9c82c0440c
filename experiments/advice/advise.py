"""Simulates the designs of a question, and stores the answer whenever it grows."""

from collections.abc import Callable
from pathlib import Path

import msgspec
from msgspec.structs import replace

from experiments.advice.answer import ADVICE_FILE, Advice
from experiments.advice.question import PRICES, Question, price_case
from experiments.results import limits
from experiments.results.atomic_files import replace_file
from experiments.results.measures import MEAN_LATENCY
from experiments.results.store import Row
from experiments.results.tables import failure_reason, is_valid
from experiments.runner.observer import SweepObserver
from experiments.runner.ray_address import LOCAL
from experiments.runner.suite_run import run_suite
from experiments.suite import RunSpec
from experiments.terminal import Terminal


def advise(
    question: Question,
    folder: Path | None = None,
    on_change: Callable[[Advice], None] = lambda _: None,
    command: str | None = None,
) -> Advice:
    """Return the simulated answer. `on_change` first gets the computed one, and then each better.

    The runs and the answer go to `folder`. After an interruption, `command` resumes. The
    simulations run on this machine, also if the environment names a cluster.
    """
    folder = folder or Path("results") / question.folder_name
    collector = _Collector(replace(Advice.computed(question), folder=str(folder)), on_change)
    on_change(collector.advice)
    quiet = Terminal(quiet=True)
    ended = run_suite(
        question.suite(), folder, quiet, address=LOCAL, command=command, observers=[collector]
    )
    for row in ended.rows.values():  # Also those that were stored before.
        collector.add(row)
    collector.publish()
    return collector.advice


class _Collector(SweepObserver):
    """Enters the results of runs into an answer."""

    def __init__(self, advice: Advice, on_change: Callable[[Advice], None]) -> None:
        self.advice = advice
        self._on_change = on_change

    def finished(self, run: RunSpec, row: Row) -> None:
        if is_valid(row) and (run.config.arrival_rate_rps or limits.is_peak(row)):
            self.add(row)
            self.publish()

    def publish(self) -> None:
        replace_file(Path(self.advice.folder) / ADVICE_FILE, msgspec.json.encode(self.advice))
        self._on_change(self.advice)

    def add(self, row: Row) -> None:
        if not is_valid(row):
            self.advice.notes.append(f"{row['case']}: {failure_reason(row)}")
            return
        for at, design in enumerate(self.advice.designs):
            found = {
                price: _longest_s(row) if row["faults"] else row[MEAN_LATENCY]
                for price in PRICES
                if row["case"] == price_case(design.name, price)
            }
            if row["case"] == design.name:
                found["simulated_rps"] = row["throughput_rps"]
                found["simulated_limit"] = limits.limit_name(row)
                found["is_lower_bound"] = not limits.is_peak(row)
            self.advice.designs[at] = replace(design, **found)


def _longest_s(row: Row) -> float:
    """Return the longest latency of a short run. Its gaps would also count pauses of the load."""
    return float(row["latency_ms_p999"]) / 1e3
