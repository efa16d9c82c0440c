"""Converts the traces of Ray actors to one clock, if their machines have several.

As in NTP, the driver asks for the time and assumes that the answer was read halfway through the
call. The error is at most half the round trip, so the fastest call counts. Interpolating between
the probes before and after the load removes a constant drift.
"""

import time
from collections import defaultdict
from typing import NamedTuple

import numpy as np

from actors.cluster.actor_group import ActorGroup
from actors.cluster.run_actors import RunActor
from actors.protocols.types import NodeId
from actors.runtime.tracing.trace import Trace

CALLS_PER_PROBE = 16


class ClockProbe(NamedTuple):
    """One comparison of an actor's clock with the driver's, in seconds of the run."""

    error_s: float
    at: float
    """The time on the actor's clock."""
    offset_s: float
    """How far the actor's clock is ahead."""


class ClockOffsets:
    """The clocks of a run's actors. A restarted actor keeps its Ray node, and so its clock."""

    def __init__(self, group: ActorGroup, dilation: float) -> None:
        self._group = group
        self._dilation = dilation
        self._clock_ids: dict[NodeId, str] = {}
        self._probes: defaultdict[str, list[ClockProbe]] = defaultdict(list)

    async def probe(self) -> None:
        """Measure the offset of each clock that is still up. Call it while there is no load."""
        actors = self._group.running(self._group.members)
        unknown = {*actors} - {*self._clock_ids}
        self._clock_ids |= await self._group.call_all(unknown, RunActor.clock_id)
        if len(set(self._clock_ids.values())) > 1:
            readers = {clock: actor for actor, clock in self._clock_ids.items() if actor in actors}
            for clock, actor in readers.items():
                self._probes[clock] += await self._fastest_call(actor)

    def align(self, trace: Trace) -> Trace:
        """Return a trace on the clock that all aligned traces share."""
        probes = self._probes.get(self._clock_ids.get(trace.node, ""))
        if not probes:
            return trace
        errors_s, times, offsets_s = zip(*probes, strict=True)
        marks = trace.marks
        return trace._replace(
            marks=marks._replace(at=marks.at - np.interp(marks.at, times, offsets_s)),
            started_at=trace.started_at - float(np.interp(trace.started_at, times, offsets_s)),
            clock_error_s=max(errors_s),
        )

    async def _fastest_call(self, actor: NodeId) -> list[ClockProbe]:
        """Return the most precise probe of an actor, or none if it is paused."""
        probes = []
        for _ in range(CALLS_PER_PROBE):
            called_at = time.monotonic() / self._dilation
            answers = await self._group.call_all([actor], RunActor.read_clock)
            error_s = (time.monotonic() / self._dilation - called_at) / 2
            probes += [ClockProbe(error_s, at, at - called_at - error_s) for at in answers.values()]
        return sorted(probes)[:1]
