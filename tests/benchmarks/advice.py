"""Measures how long `paxoscope advise` takes until its first table, and until its answer.

    python -m tests.benchmarks.advice

The questions span 3 to 9 hosts and requests of 100 bytes to 64 kB. Each runs in a new folder.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence

QUESTIONS = (
    "--replicas 3 --request 100",
    "--replicas 3 --request 64kB",
    "--replicas 5 --request 2kB",
    "--replicas 9 --request 100",
    "--replicas 9 --request 64kB --link 10Gbit/s",
    "--replicas 5 --request 4kB --link 10Gbit/s --disk cloud-volume",
    "--replicas 5 --request 1500 --link 200Mbit/s --regions aws-2021",
    "--replicas 5 --workload ycsb-b",
    "--replicas 3 --request 64kB --load 1200 --p99 20ms",
    "--replicas 5 --crashes 1 --load 40000",
    "--replicas 5 --disk cloud-volume --load 20000 --p99 10ms",
    "--replicas 5 --regions aws-2020 --crashes 1 --load 10000 --p99 280ms",
    "--replicas 7 --workload ycsb-b --load 100000 --p99 20ms",
    "--replicas 9 --request 100 --load 150000 --p99 20ms",
)


def measure(question: str) -> tuple[float, float]:
    """Return the seconds until the command prints its first table, and until it ends."""
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "paxoscope", "advise", *question.split(), "--out", folder]
        environment = os.environ | {"PYTHONUNBUFFERED": "1"}
        started_s = time.monotonic()
        with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as process:
            assert process.stdout is not None
            process.stdout.readline()
            first_s = time.monotonic() - started_s
            process.stdout.read()
        assert process.returncode == 0, question
        return first_s, time.monotonic() - started_s


def main(arguments: Sequence[str] | None = None) -> None:
    """Print both times for each question."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--question", action="append", help="options of advise; by default 14")
    for question in parser.parse_args(arguments).question or QUESTIONS:
        first_s, answer_s = measure(question)
        print(f"{first_s:4.1f} s {answer_s:5.1f} s  {question}", flush=True)


if __name__ == "__main__":
    main()
