"""Traces on other clocks are converted to the driver's, within the stated error."""

import asyncio
from collections.abc import Iterable
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from actors.cluster import clock_offsets
from actors.cluster.actor_group import ActorGroup
from actors.cluster.clock_offsets import ClockOffsets
from actors.cluster.run_actors import RunActor
from actors.protocols.types import NodeId
from actors.runtime.tracing.trace import NO_MARKS, Trace

HOST, CLIENT = NodeId("replica", 0), NodeId("client_actor", 0)


def skewed(time_s: float) -> float:
    return 86_400 + 1.001 * time_s


class SkewedActors(ActorGroup):
    """Two actors in virtual time. A call takes 3 ms to arrive, and 1 ms to return."""

    now = 0.0

    def running(self, _: Iterable[NodeId]) -> list[NodeId]:
        return [HOST, CLIENT]

    async def call_all(self, actors: Iterable[NodeId], method: object) -> Any:
        read_at, self.now = self.now + 0.003, self.now + 0.004
        times = {HOST: skewed(read_at), CLIENT: read_at}
        is_id = method is RunActor.clock_id
        return {actor: actor.role if is_id else times[actor] for actor in actors}


def test_offset_and_drift_are_removed_but_for_the_asymmetry_of_calls(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    actors = SkewedActors()
    monkeypatch.setattr(clock_offsets, "time", SimpleNamespace(monotonic=lambda: actors.now))
    clocks = ClockOffsets(actors, dilation=1)
    asyncio.run(clocks.probe())
    actors.now = 100.0
    asyncio.run(clocks.probe())
    marks = NO_MARKS._replace(at=np.array([skewed(10), skewed(90)]))
    aligned = clocks.align(Trace(HOST, marks, np.ones(2), threshold_s=0, client_share=1))
    assert aligned.marks.at.tolist() == pytest.approx([9.999, 89.999], abs=1e-5)
    assert aligned.clock_error_s == pytest.approx(0.002)
