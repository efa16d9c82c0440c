"""A stand-in for a browser beside a measurement: it uses 0 to 1 core, in seeded phases.

    python -m tests.benchmarks.disturbing_program [--seed 1] [--seconds 600]

It walks through more memory than the caches hold, so it also slows the cores that it leaves free.
"""

import argparse
import random
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

PHASE_S = (2.0, 10.0)
"""The shortest and the longest time at one load."""

_PERIOD_S = 0.05
_MEMORY_BYTES = 64 << 20
_COPY_BYTES = 256 << 10


def disturb(seed: int, duration_s: float) -> None:
    """Work for a random share of each period, and change that share from phase to phase."""
    draw = random.Random(seed)
    memory = bytearray(_MEMORY_BYTES)
    end_s = time.monotonic() + duration_s
    while time.monotonic() < end_s:
        cores, periods = draw.random(), round(draw.uniform(*PHASE_S) / _PERIOD_S)
        for _ in range(periods):
            began_s, began_cpu_s = time.monotonic(), time.process_time()
            while time.process_time() - began_cpu_s < cores * _PERIOD_S:
                _work(memory)
            time.sleep(max(0.0, began_s + _PERIOD_S - time.monotonic()))


def _work(memory: bytearray) -> None:
    at = random.randrange(_MEMORY_BYTES - 2 * _COPY_BYTES)
    memory[at : at + _COPY_BYTES] = memory[at + _COPY_BYTES : at + 2 * _COPY_BYTES]
    sorted({str(number): number for number in range(300)})


@contextmanager
def disturbing(seed: int, duration_s: float = 900.0) -> Iterator[None]:
    """Run the program in a session of its own, as a desktop would."""
    command = [sys.executable, __file__, f"--seed={seed}", f"--seconds={duration_s}"]
    with subprocess.Popen(command, start_new_session=True) as program:
        try:
            yield
        finally:
            program.kill()


def main() -> None:
    """Disturb the machine for the given time."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=600.0)
    arguments = parser.parse_args()
    disturb(arguments.seed, arguments.seconds)


if __name__ == "__main__":
    main()
