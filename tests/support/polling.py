"""Waits for a condition that has no event."""

import time
from collections.abc import Callable

TIMEOUT_S = 120


def wait_until(condition: Callable[[], object]) -> None:
    until_s = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < until_s, f"still false after {TIMEOUT_S} s"
        time.sleep(0.01)
