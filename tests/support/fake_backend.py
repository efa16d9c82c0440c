"""A backend without a cluster. It computes its measurements from the configuration."""

import math
from collections.abc import Callable, Iterable, Iterator
from contextlib import nullcontext
from contextvars import Token
from functools import partial
from typing import Self

import pandas as pd

from actors.cluster.inventory import Node
from actors.cluster.links import Link
from experiments.metrics.run_result import RunResult
from experiments.runner.backends import PROVIDER, Backends, Provider
from experiments.runner.events import Ended, RunEvent, Started
from experiments.runner.execution import execute
from experiments.schema.tables import (
    COUNTERS_COLUMNS,
    EVENTS_COLUMNS,
    LATENCY_COLUMNS,
    TIMELINE_COLUMNS,
)
from experiments.suite import RunSpec
from experiments.suite.run_config import BIN_S, RunConfig

REQUESTS_PER_CLIENT_AND_BIN = 7

WORKSTATION = Node("machine", frozenset(range(8)), math.inf, "Z80")


def measured(config: RunConfig, outcome: str = "ok", safety: str = "ok") -> RunResult:
    """Return the result of a steady run: one client actor, one latency bucket, host 0 leads.

    If the configuration has faults, host 1 is killed when the window starts, without any effect.
    """
    bins = range(round(config.load_s / BIN_S))
    completed = config.clients * REQUESTS_PER_CLIENT_AND_BIN
    timeline = [
        (0, each, (each + 1) * BIN_S, completed, 0, config.clients, 0, 2.0 * completed)
        for each in bins
    ]
    latency = [(0, each, 500, completed) for each in bins]
    counters = [
        (
            *(f"replica-{host}", "replica", host, each, (each + 1) * BIN_S),
            *(0.05, int(host == 0), 100e6 + each * 1e6),
        )
        for each in bins
        for host in range(config.replicas)
    ]
    events = [(config.warmup_s, "kill", "host-1", "")] if config.faults else []
    return RunResult(
        outcome,
        safety,
        {
            "timeline": pd.DataFrame(timeline, columns=list(TIMELINE_COLUMNS)),
            "latency": pd.DataFrame(latency, columns=list(LATENCY_COLUMNS)),
            "service": pd.DataFrame(columns=list(LATENCY_COLUMNS)),
            "counters": pd.DataFrame(
                counters, columns=[*COUNTERS_COLUMNS, "cpu_s", "leads", "rss_bytes"]
            ),
            "events": pd.DataFrame(events, columns=list(EVENTS_COLUMNS)),
        },
    )


class FakeBackend:
    """Finishes every run immediately with the result of `behave`."""

    def __init__(
        self,
        behave: Callable[[RunConfig], RunResult] = measured,
        node: Node = WORKSTATION,
        measure_links: Callable[[], list[Link]] = list,
    ) -> None:
        self._measure_links = measure_links
        self._node = node
        self._behave = behave
        self.ran: list[RunConfig] = []
        self.is_open = False

    def __enter__(self) -> Self:
        self.is_open = True
        return self

    def __exit__(self, *_: object) -> None:
        self.is_open = False

    def survey(self, _: RunConfig) -> list[Node]:
        return [self._node]

    def measure_links(self, _: RunConfig) -> list[Link]:
        return self._measure_links()

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        assert self.is_open
        for run in runs:
            yield Started(run)
            self.ran.append(run.config)
            yield Ended(run, execute(partial(self._behave, run.config)))


class FakeProvider(Provider):
    """Opens `create(address)`, whatever the runs need. `wait` gets the limits of each wait."""

    def __init__(self, create: Callable[..., FakeBackend], wait: Callable[..., float]) -> None:
        self._create, self._wait = create, wait

    def check(self, *_: object) -> None:
        pass

    def create(self, backends: Backends, **_: object) -> FakeBackend:
        return self._create(backends.address)

    def wait_for_quiet(self, _address: str | None, share_max: float, wait_s_max: float) -> float:
        return self._wait(share_max, wait_s_max)


class _ClosedProvider(Provider):
    def create(self, backends: Backends, *, is_live: bool):
        return nullcontext(super().create(backends, is_live=is_live))


def use_fake_backends(
    create: Callable[..., FakeBackend], wait: Callable[..., float] = lambda _, wait_s: wait_s
) -> Token[Provider]:
    """Use a `FakeProvider` until the test ends. A wider fixture must enter the returned token."""
    return PROVIDER.set(FakeProvider(create, wait))


def leave_backends_closed() -> None:
    """Let `Backends` choose real backends, which neither start nor connect, until the test ends."""
    PROVIDER.set(_ClosedProvider())
