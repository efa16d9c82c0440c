"""Supervises one host of an external system: starts it, asks whether it leads, and samples it."""

import asyncio
import math
from contextlib import suppress

from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.host_node import SocketTraffic
from actors.cluster.external_systems.process import HostProcess
from actors.protocols.types import NodeId, View
from actors.runtime.host_meter import HostMeter
from actors.runtime.metrics import BIN_S, ActorMetrics
from actors.runtime.sampled_runner import SampledRunner
from actors.systems.system import Deployment, Refused, System

NO_ANSWER = (OSError, EOFError, Refused)
"""What a system's file raises if a host does not answer. A TimeoutError is an OSError."""

ASK_TIMEOUT_S = 1.0
"""A host that takes longer to say whether it leads counts as a follower."""


class Supervisor(SampledRunner):
    """Runs and measures the `process` of one host."""

    def __init__(
        self,
        system: System,
        deployment: Deployment,
        process: HostProcess,
        host_meter: HostMeter,
    ) -> None:
        super().__init__(NodeId("replica", process.host.number))
        self.metrics = ActorMetrics(BIN_S, cpu_s=process.cpu_s, rss_bytes=process.rss_bytes)
        self.term: View | None = None
        """The term in which this host leads, or None."""
        self.is_ready = False
        """Whether it has accepted a client since it started."""
        self._system = system
        self._deployment = deployment
        self._process = process
        self.host_meter = host_meter
        self._traffic = host_meter.own_traffic or SocketTraffic(process)
        self._watching: asyncio.Task[None] | None = None

    def start(self) -> None:
        """Start or restart the process. Raise ClusterError if its program is missing."""
        command = [str(word) for word in self._system.command(self._deployment, self._process.host)]
        try:
            self._process.start(command)
        except OSError as error:
            reason = f"{command[0]} cannot be started: {error.strerror}"
            if self._system.installation:
                reason += f"; {self._system.installation}"
            raise ClusterError(reason) from error
        self._watching = self._loop.create_task(self._watch())

    def kill(self) -> None:
        """Kill the process."""
        if self._watching is not None:
            self._watching.cancel()
        self._process.kill()
        self.term = None
        self.is_ready = False

    def gauges(self) -> dict[str, float]:
        """Return whether the host leads, and in which term."""
        view = math.nan if self.term is None else self.term
        return {"leads": float(self.term is not None), "view": view}

    def counts(self) -> dict[str, float]:
        """Return the traffic of the host."""
        return {**self._traffic.counts(), **super().counts()}

    async def _watch(self) -> None:
        """Keep `term` up to date, and fail if the process ends by itself."""
        try:
            while not (reason := self._process.exit_reason()):
                term = None
                with suppress(*NO_ANSWER):
                    async with asyncio.timeout(ASK_TIMEOUT_S):
                        term = await self._ask_for_term()
                self.term = term
                await asyncio.sleep(BIN_S)
            raise ClusterError(f"{self._system.name} {reason}; {self._process.end_of_log()}")
        except Exception as error:  # The system's file may raise anything.
            self.fail(error)

    async def _ask_for_term(self) -> View | None:
        """Return the term in which the host leads, if any. First check that it accepts clients."""
        arguments = self._deployment, self._process.host
        if not self.is_ready:
            connection = await self._system.connect(*arguments)
            connection.close()
            self._process.find_descendants()
            self.is_ready = True
        return await self._system.leads(*arguments) if self._system.leads else None
