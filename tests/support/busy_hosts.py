"""Made-up real hosts beside another program, whose runs and waits take virtual time."""

from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime
from pathlib import Path

import paxoscope
from experiments.metrics.run_result import RunResult
from experiments.runner.events import Ended, RunEvent, Started
from experiments.runner.on_ray.duet_partners import duets_of
from experiments.suite import RunSpec, Suite
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import FakeBackend, use_fake_backends
from tests.support.fake_real_hosts import capacity_rps, served

IDLE_SHARE = 0.02


class BusyHosts(FakeBackend):
    """Runs suites into one folder. Other programs take `background(run)` of the CPU.

    The hosts lose that share of their capacity. `attempts` has the last command's runs, and
    `waits_s` its waits for a quieter machine, which all last as long as they may.
    """

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder = folder
        self.background: Callable[[RunSpec], float] = lambda _: IDLE_SHARE
        self.edit: Callable[[RunResult], RunResult] = lambda result: result
        self.attempts: list[RunSpec] = []
        self.waits_s: list[float] = []
        self.clock_s = 0.0
        use_fake_backends(lambda _: self, self._wait)

    def run(self, suite: Suite | str, **settings) -> paxoscope.Results:
        self.attempts, self.waits_s = [], []
        if isinstance(suite, Suite):
            path = self.folder.with_suffix(".toml")
            path.write_text(suite.to_toml())
            suite = str(path)
        return paxoscope.run(suite, out=self.folder, address="local", **settings)

    def disturb(self, *shares: float) -> None:
        """Give the next attempts these shares of other programs, and the later ones none."""
        remaining = iter(shares)
        self.background = lambda _: next(remaining, IDLE_SHARE)

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        paired = []
        for run in runs:
            if run.config.pairing == "duet":
                paired.append(run)
            else:
                yield from self._run_together([run])
        for duet in duets_of(paired):
            yield from self._run_together(duet)

    def _run_together(self, runs: list[RunSpec]) -> Iterator[RunEvent]:
        yield from map(Started, runs)
        started_at = datetime.fromtimestamp(self.clock_s, UTC).isoformat(timespec="seconds")
        wall_s = max(1.0, runs[0].config.load_s)
        self.clock_s += wall_s
        for run in runs:
            self.attempts.append(run)
            result = _measure(run.config, self.background(run))
            yield Ended(run, self.edit(result._replace(started_at=started_at, wall_s=wall_s)))

    def _wait(self, _share_max: float, wait_s: float) -> float:
        self.waits_s.append(wait_s)
        self.clock_s += wait_s
        return wait_s


def _measure(config: RunConfig, background_share: float) -> RunResult:
    rate_rps = (1 - background_share) * capacity_rps(config)
    result = served(config, min(rate_rps, config.arrival_rate_rps or rate_rps))
    return result._replace(background_cpu_share=background_share)
