"""Measures the time and the memory that `paxoscope judge` needs for a file. Run it by hand.

    python -m tests.benchmarks.history_files [--megabytes 20] [--form edn]

The history comes from a correct store under Jepsen's register test: ten clients read, write and
compare-and-set five values. Each key gets 200 operations, and one write in a hundred times out.
"""

import argparse
import json
import multiprocessing
import random
import resource
import tempfile
import time
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

from experiments.extras.checking.jepsen import edn
from experiments.extras.checking.judging import judge_file

TARGET = "15 s and 1 GB for 20 MB"
FORMS = ("edn", "json", "log")
CLIENTS = 10
VALUES = 5
OPERATIONS_PER_KEY = 200
TIMEOUT_FRACTION = 0.01

Event = tuple[int, str, str, Any]
"""A process, a type, a function and a value."""


def main() -> None:
    """Write a history in each form, and judge it in a new process."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=float, default=20)
    parser.add_argument("--form", choices=FORMS, action="append")
    options = parser.parse_args()
    print(f"target: {TARGET}")
    with tempfile.TemporaryDirectory() as folder:
        for form in options.form or FORMS:
            path = Path(folder) / f"history.{form}"
            events = write_history(path, form, int(options.megabytes * 1e6))
            with multiprocessing.get_context("spawn").Pool(1) as pool:
                decision, cpu_s, memory_mb = pool.apply(measure, (path,))
            cost = f"{cpu_s:.1f} s of CPU, with at most {memory_mb:.0f} MB of memory"
            print(f"{form}, {events:,} events: {decision} after {cost}")


def write_history(path: Path, form: str, size_bytes: int) -> int:
    """Write as many events as fit a size, and return their number. JSON has one event per line."""
    events = 0
    with path.open("w") as file:
        for event in _events(random.Random(1)):
            line = _line(events, event, form)
            size_bytes -= len(line)
            if size_bytes < 0:
                break
            file.write(line)
            events += 1
    return events


def measure(path: Path) -> tuple[str, float, float]:
    """Judge a file; return the decision, the CPU time, and the peak memory of the process in MB."""
    began_s = time.process_time()
    verdict = judge_file(path)
    cpu_s = time.process_time() - began_s
    return verdict.decision, cpu_s, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e6


def _line(index: int, event: Event, form: str) -> str:
    process, kind, function, value = event
    time_ns = index * 1_000_003
    if form == "json":
        fields = {"process": process, "type": kind, "f": function, "value": value}
        return json.dumps({"index": index, "time": time_ns, **fields}) + "\n"
    text = edn.to_text(value)
    if form == "log":
        return f"INFO  jepsen.util - {process}\t:{kind}\t:{function}\t{text}\n"
    head = f":index {index}, :time {time_ns}, :process {process}"
    return f"{{{head}, :type :{kind}, :f :{function}, :value {text}}}\n"


def _events(rng: random.Random) -> Iterator[Event]:
    """Yield events for ever. In each step, one client invokes, takes effect or completes."""
    registers: dict[int, int] = {}
    keys = (number // OPERATIONS_PER_KEY for number in count())
    clients = [_client(process, registers, keys, rng) for process in range(CLIENTS)]
    while True:
        if event := next(rng.choice(clients)):
            yield event


def _client(
    process: int, registers: dict[int, int], keys: Iterator[int], rng: random.Random
) -> Iterator[Event | None]:
    """Yield the events of a client, and None at the moment when an operation takes effect."""
    for key in keys:
        function = rng.choice(("read", "write", "cas"))
        expected, new = rng.randrange(VALUES), rng.randrange(VALUES)
        value = {"read": None, "write": new, "cas": (expected, new)}[function]
        yield process, "invoke", function, (key, value)
        outcome = "ok"
        if function == "read":
            value = registers.get(key)
        elif function == "cas" and registers.get(key) != expected:
            outcome = "fail"
        else:
            registers[key] = new
            if rng.random() < TIMEOUT_FRACTION:
                outcome = "info"
        yield None
        yield process, outcome, function, (key, value)
        if outcome == "info":
            process += CLIENTS  # As in Jepsen, a process that has timed out is replaced.


if __name__ == "__main__":
    main()
