"""The speedups of a measurement whose peaks are still running. They carry no verdict."""

from pathlib import Path

from rich.text import Text

from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.readings import points_of
from experiments.runner.observer import SweepObserver
from experiments.schema.rows import Run
from experiments.storage.reproduction_files import runs_of_suite
from experiments.storage.table_files import ResultsError
from experiments.suite import RunSpec
from experiments.suite.measured_suites import REPLICAS
from experiments.terminal import Terminal
from experiments.text.numbers import spelled_out_times


def speedups_so_far(folder: Path) -> dict[int, Estimate]:
    """Return a reproduction's speedup, without an interval, on each host count with both peaks."""
    try:
        points = points_of(runs_of_suite(folder / REPLICAS))
    except ResultsError:  # No peak has been measured yet.
        return {}
    ratios = ratios_by_hosts({REPLICAS: points}, REPLICAS)
    return {hosts: Estimate.single(ratio.value, ratio.bound) for hosts, ratio in ratios.items()}


class PreliminarySpeedups(SweepObserver):
    """Prints the speedup on each host count, as soon as both protocols have a peak there."""

    def __init__(self, folder: Path, console: Terminal) -> None:
        self._folder = folder
        self._console = console
        self._printed_hosts: set[int] = set()

    def finished(self, run: RunSpec, row: Run, /) -> None:
        """Print the speedup that a run completes."""
        hosts = run.config.replicas
        if row["suite"] != REPLICAS or hosts in self._printed_hosts:
            return
        if speedup := speedups_so_far(self._folder).get(hosts):
            self._printed_hosts.add(hosts)
            line = f"Preliminary speedup of S-Paxos on {hosts} hosts: {spelled_out_times(speedup)}"
            self._console.print_progress(Text(line, "bold"))
