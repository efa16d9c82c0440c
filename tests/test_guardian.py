"""No Ray head or test bed outlives a run of the tests, however that ends."""

import subprocess
import sys
from pathlib import Path

from tests.support.guardian import if_abandoned

KILLED = """
import os, sys
from tests.support.guardian import if_abandoned

with if_abandoned("/bin/sh", "-c", f"kill {sys.argv[1]}"):
    os.kill(os.getpid(), 9)
"""


def test_a_process_ends_when_the_test_that_started_it_is_killed() -> None:
    with subprocess.Popen(["sleep", "600"]) as head:
        command = [sys.executable, "-c", KILLED, str(head.pid)]
        subprocess.run(command, cwd=Path(__file__).parents[1], check=False)
        assert head.wait(timeout=60) < 0


def test_nothing_is_cleaned_up_twice(tmp_path: Path) -> None:
    with if_abandoned("touch", str(tmp_path / "cleaned")):
        pass
    assert not (tmp_path / "cleaned").exists()
