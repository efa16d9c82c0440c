"""The base classes of all actors of a run, both of protocols and of external systems.

Their async methods are what the driver calls remotely. The classes are plain: `actor_lifecycle`
makes Ray actors of them.
"""

import asyncio
import gc
import logging
import math
import os
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from functools import cache
from pathlib import Path
from typing import Any

import ray
import ray.util

from actors import operating_system
from actors.cluster.actor_logs import configure_logs
from actors.cluster.code_version import OTHER_CODE_ADVICE, code_digest
from actors.cluster.errors import ClusterError
from actors.cluster.pinning import CorePool, cores_for
from actors.plugins.extensions import importing_users_code
from actors.protocols.clients.client_pool import Load, drain_timeout_s
from actors.protocols.clients.latency_histogram import Counts, LatencyTable
from actors.protocols.clients.loading import loading_failure
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.speeds import HostSpeeds
from actors.protocols.types import NodeId, ReplicaId, Role, describe_error
from actors.runtime.machine import CpuInterval, CpuUsed, cpu_used
from actors.runtime.metrics import MetricsTable
from actors.runtime.package_versions import measured_versions
from actors.runtime.sampled_runner import POLL_S, SampledRunner
from actors.runtime.service_threads import SERVICE_THREADS
from actors.runtime.tracing.raw_trace import RawTrace
from actors.services.registry import SERVICES
from actors.systems.registry import find_protocol
from actors.transport.transport import TransportAddress

_log = logging.getLogger(__name__)


class RunActor:
    """An actor of a run: it is started, watched and measured, and may then serve another run.

    `directory` is the run's folder on this Ray node. An actor has one only if it stores records or
    its host has limits. Its logs name the `run_id`. A soft quota needs `usual_probe_ms`.
    """

    _role: Role
    _runner: SampledRunner

    def __init__(  # noqa: PLR0917 - The pool passes one tuple to a new actor and to a reused one.
        self,
        number: int,
        config: WorkloadConfig,
        secret: bytes,
        directory: str | None = None,
        run_id: str = "",
        usual_probe_ms: float = math.nan,
    ) -> None:
        _freeze_imports()
        SERVICE_THREADS.watch()  # Even without a quota: a later run may reuse the threads.
        with importing_users_code():
            find_protocol(config.protocol)
            SERVICES.find(config.service)
        self._me = NodeId(self._role, number)
        self._run_id = run_id
        self._usual_probe_ms = usual_probe_ms
        self._config = config
        self._secret = secret
        self._directory = Path(directory) if directory else None
        self._clean_up = AsyncExitStack()
        """Releases what would otherwise outlive the run in this process, such as open files."""
        # If this actor is restarted during a run, the CPU of its start belongs to the run.
        self._cpu_used_before = cpu_used()._replace(process_s=0.0)
        self._restore()

    def _restore(self) -> None:
        """Build what the actor runs from the files of the run, if it has any."""

    async def close(self) -> None:
        """End the run, if there is one, and keep nothing of it."""
        if hasattr(self, "_clean_up"):  # An idle actor has no attributes.
            await self._clean_up.aclose()
            await asyncio.sleep(2 * POLL_S)  # The calls and callbacks of the run end meanwhile.
            vars(self).clear()
            gc.collect()
            operating_system.release_free_memory()  # It would count as memory of the next run.

    async def reuse(self, *arguments: Any) -> None:
        """Begin another run after `close`, with the arguments of the constructor."""
        type(self).__init__(self, *arguments)

    async def core_pool(self) -> CorePool:
        """Return the cores that this actor may be pinned to."""
        return CorePool(operating_system.machine_id(), frozenset(operating_system.allowed_cores()))

    async def pin(self, hosts_in_pool: Sequence[ReplicaId]) -> None:
        """Restrict this actor, and the processes that it starts, to its cores for this run."""
        physical_cores = operating_system.physical_cores()
        cores = cores_for(self._me, hosts_in_pool, self._config.cores_per_host, physical_cores)
        if not self._pin_thread(cores):
            raise ClusterError("only Linux can pin hosts to cores; set cores_per_host=0")

    def _pin_thread(self, cores: Collection[int]) -> bool:
        """Pin this thread, which does all the work, for this run; return whether that worked."""
        self._clean_up.callback(operating_system.pin_thread, operating_system.allowed_cores())
        return operating_system.pin_thread(cores)

    async def launch(self, code: str) -> tuple[int, TransportAddress]:
        """Start to listen and to log; return the id of this process and the endpoint.

        Raise ClusterError if this process does not run the code with the digest `code`.
        """
        if code != code_digest():
            raise ClusterError(f"its code differs from that of this command; {OTHER_CODE_ADVICE}")
        self._clean_up.callback(logging.setLogRecordFactory, logging.getLogRecordFactory())
        configure_logs(self._run_id, self._me)
        operating_system.raise_limit_of_open_files()  # `ray start` inherits its shell's limit.
        operating_system.keep_free_memory()
        return os.getpid(), await self.listen()

    async def package_versions(self) -> Mapping[str, str]:
        """Return this process's versions of the measured packages, by name."""
        return measured_versions()

    async def listen(self) -> TransportAddress:
        """Return the endpoint. An actor that receives no messages has no port."""
        return TransportAddress(ray.util.get_node_ip_address(), 0)

    async def start(self) -> None:
        """Start the node."""
        self._runner.start()
        _log.info("%s starts", self._me)

    async def start_measuring(self, ago_s: float = 0.0) -> None:
        """Start to measure, in a run that began `ago_s` seconds ago."""
        if not ago_s:  # Only a restarted actor joins a run that has begun.
            self._cpu_used_before = self._cpu_used()
        self._runner.start_measuring(ago_s)

    async def set_speeds(self, speeds: HostSpeeds) -> None:  # noqa: ARG002 - for modelled hosts.
        """Learn that the speeds of the hosts have changed. A real host measures its own."""
        if self._runner.host_meter is not None:
            self._runner.host_meter.read_limits()

    async def wait_for_failure(self) -> str:
        """Wait until the node of this actor stops; return the reason in one line."""
        # Without a runner, only the end of this process ends the call.
        failed = self._runner.failed if hasattr(self, "_runner") else asyncio.Future()
        await asyncio.wait((failed,))
        if (error := failed.exception()) is None:
            return "its run has ended"
        return str(error) if isinstance(error, ClusterError) else describe_error(error)

    async def latest_metrics(self) -> tuple[dict[str, float], Counts | None]:
        """Return the latest sample and, of a client actor, all latencies since the run began."""
        return self._runner.metrics.latest(), None

    async def measurements(self) -> tuple[MetricsTable, CpuInterval]:
        """Return the metrics since `start_measuring`, and the CPU used before it and now."""
        return self._runner.metrics.table(), (self._cpu_used_before, self._cpu_used())

    async def raw_trace(self) -> RawTrace | None:
        """Return the recorded milestones so far. External systems have none."""
        return None

    async def clock_id(self) -> str:
        """Return an id that all actors with the same clock share."""
        return operating_system.clock_id()

    async def read_clock(self) -> float:
        """Return the time, in seconds of the run."""
        return self._now()

    def _now(self) -> float:
        """Return the time in seconds of the run, each of which takes `dilation` real seconds."""
        return time.monotonic() / self._config.dilation

    def _cpu_used(self) -> CpuUsed:
        return cpu_used()


class LoadActor(RunActor):
    """An actor that starts clients, and stops them when the load ends."""

    _role = "client_actor"
    _node: Load
    _began_at: float | None = None
    _unsent: LatencyTable | None = None

    async def load_store(self) -> float:
        """Start the clients, and return how many seconds they took to insert the initial keys.

        The clients keep sending until `run` stops them. Raise ClusterError if loading is too slow.
        """
        began_at = await self._begin()
        check_every_s = self._config.dilation  # One second of the run.
        while not await self._runner.wait_for(lambda: self._node.loaded_share == 1, check_every_s):
            if reason := loading_failure(self._node.loaded_share, self._now() - began_at):
                raise ClusterError(reason)
        return self._now() - began_at

    async def _begin(self) -> float:
        """Start the clients unless they run already; return when they started."""
        if self._began_at is None:
            self._is_enough = asyncio.Event()
            await self.start_measuring()
            await self.start()
            self._began_at = self._now()
        return self._began_at

    async def run(self, load_s: float) -> bool:
        """Load the system for `load_s` seconds; return whether every request was answered then.

        That includes the time in `load_store`. `end_load` ends the load earlier.
        """
        began_at = await self._begin()
        left_s = began_at + load_s - self._now()
        with suppress(TimeoutError):
            await asyncio.wait_for(self._is_enough.wait(), left_s * self._config.dilation)
        self._node.stop()
        self._load_s = self._now() - began_at
        self._unsent = self._node.unsent(self._load_s)
        return await self.wait_answered(drain_timeout_s(self._config) * self._config.dilation)

    async def wait_answered(self, timeout_s: float) -> bool:
        """Wait until no request is outstanding; return whether that happened in time."""
        return await self._runner.wait_for(lambda: not self._node.outstanding, timeout_s)

    async def latency_table(self) -> LatencyTable:
        """Return the latencies so far."""
        return self._node.latencies.table()

    async def end_load(self) -> None:
        """End the load of `run`."""
        self._is_enough.set()

    async def latest_metrics(self) -> tuple[dict[str, float], Counts | None]:
        """Return the latest sample, and all latencies since the run began."""
        return self._runner.metrics.latest(), self._node.latencies.finished_counts


@cache  # Only once in a process, because frozen objects are never freed.
def _freeze_imports() -> None:
    """Exempt imported modules from garbage collections, which would pause the node."""
    PROTOCOLS.built_in()
    gc.collect()
    gc.freeze()
