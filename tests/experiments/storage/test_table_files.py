"""Tables in Parquet files. `test_store.py` tests that their damage is noticed."""

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]

READ_AND_WRITE = """
import psutil
from experiments.storage import store

before = psutil.Process().num_threads()
folder = "tests/released/results-aecb5053"
for table in (store.read_runs(folder), store.counters(folder)):
    store.encode(store.arrow(table))
print(psutil.Process().num_threads() - before)
"""


@pytest.mark.system
def test_reading_and_writing_tables_leaves_no_thread_that_could_abort_the_exit() -> None:
    """Arrow starts its threads at their first task, and keeps them. So this needs a new process."""
    command = [sys.executable, "-c", READ_AND_WRITE]
    ran = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True)
    assert int(ran.stdout) == 0
