"""A real program disturbs a run on real Ray actors."""

import subprocess
import sys
from pathlib import Path

import pytest

from actors.operating_system import allowed_cores
from experiments.metrics.disturbance import are_disturbed
from experiments.runner.observer import SweepObserver
from experiments.runner.suite_run import Command
from experiments.storage import store
from experiments.suite import RunSpec, Suite
from experiments.terminal import Terminal

pytestmark = [pytest.mark.ray(own_cluster=True), pytest.mark.long, pytest.mark.alone]

BASE = {"backend": "ray", "clients": 3, "soft_quota_cores": 0, "warmup_s": 0.5, "duration_s": 1}
SUITE = Suite(name="s", repeats=10, base=BASE)


class OtherPrograms(SweepObserver):
    """Keep half of the cores busy from the first run until the sweep says that it repeats one."""

    def __init__(self) -> None:
        self.processes: list[subprocess.Popen[bytes]] = []

    def started(self, _run: RunSpec) -> None:
        if not self.processes:
            loop = [sys.executable, "-c", "while True: pass"]
            self.processes = [subprocess.Popen(loop) for _ in sorted(allowed_cores())[::2]]

    def retried(self, _run: RunSpec, _reason: str) -> None:
        self.stop()

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


def test_a_run_beside_a_busy_program_is_replaced_once_that_has_ended(tmp_path: Path) -> None:
    others = OtherPrograms()
    try:
        with Command("s", tmp_path, Terminal(), address="local") as command:
            finished = command.run(SUITE, tmp_path, [others])
    finally:
        others.stop()
    assert finished.has_succeeded
    assert list(are_disturbed(finished.runs)) == [False] * SUITE.repeats_min
    attempts = store.all_runs(tmp_path)
    assert are_disturbed(attempts)[0]
    assert attempts["verdict"][0] == "retry"
    assert attempts["run_id"][0] not in set(finished.runs["run_id"])
