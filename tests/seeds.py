"""Chooses the seeds of the property-based tests: fixed by default, and fresh with `--long`.

The main process chooses them and passes them to its workers, which must all collect the same tests.
"""

import re
import secrets
from argparse import ArgumentTypeError
from typing import Any

import pytest

FIXED = range(1, 2)
FRESH_COUNT = 2
"""A long run needs only a few seeds, because the next run draws others."""

_SEEDS = pytest.StashKey[range]()


def parse(text: str) -> range:
    """Return the seeds of `--seeds`."""
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", text)
    if match and (seeds := range(int(match[1]), int(match[2] or match[1]) + 1)):
        return seeds
    raise ArgumentTypeError(f"expected a seed or a range such as 1..10, got {text!r}")


def of_run(config: pytest.Config) -> range:
    """Return the seeds of this test run. All its processes get the same ones."""
    if _SEEDS not in config.stash:
        config.stash[_SEEDS] = _choose(config)
    return config.stash[_SEEDS]


def _choose(config: pytest.Config) -> range:
    if hasattr(config, "workerinput"):
        return parse(config.workerinput["seeds"])
    if given := config.getoption("--seeds"):
        return given
    if not config.getoption("--long"):
        return FIXED
    first = secrets.randbelow(1_000_000)
    return range(first, first + FRESH_COUNT)


def pytest_configure_node(node: Any) -> None:
    """Pass the seeds to a worker."""
    node.workerinput["seeds"] = _as_option(node.config)


def pytest_sessionstart(session: pytest.Session) -> None:
    """Print the seeds first, too, because a killed run has no summary."""
    config = session.config
    if config.getoption("--long") and (
        terminal := config.pluginmanager.get_plugin("terminalreporter")
    ):
        terminal.write_line(f"Seeds: --seeds {_as_option(config)}")


def pytest_terminal_summary(terminalreporter: Any, config: pytest.Config) -> None:
    """Say how to replay a long run."""
    if config.getoption("--long"):
        command = f"pytest --long --seeds {_as_option(config)} TEST"
        terminalreporter.write_line(f"Replay a test with this run's seeds: {command}")


def _as_option(config: pytest.Config) -> str:
    seeds = of_run(config)
    return f"{seeds[0]}..{seeds[-1]}"
