"""One run on a Ray cluster: start the actors, load them, check and measure them, stop them.

Entering a `Cluster` starts the actors. `run` has the clients send requests, injects the faults, and
waits until the replicas have caught up. `measurements` then collects the metrics and checks safety.

The *driver*, which is the process that runs this code, controls the actors by Ray calls. By
default, their messages to each other go over sockets. Ray ends the actors if the driver dies.

Durations are in seconds of the run. Each takes `config.dilation` real seconds, because a run may be
slowed down so that the machine can model its hosts.
"""

import asyncio
import math
import time
from collections import defaultdict
from collections.abc import Awaitable, Iterable
from contextlib import AsyncExitStack, suppress
from typing import Self

import numpy as np
from numpy.typing import NDArray

from actors.cluster import ray_processes
from actors.cluster.actor_lifecycle import ACTOR_CLASSES, ActorClasses, ActorLifecycle
from actors.cluster.actor_pool import ActorPool
from actors.cluster.clock_offsets import ClockOffsets
from actors.cluster.errors import ClusterError
from actors.cluster.fault_injector import FaultInjector
from actors.cluster.node_actors import ClientActor, ClientResults, ReplicaActor
from actors.cluster.node_agent import NodeAgents
from actors.cluster.placement import DEFAULT_PLACEMENT, PlacementConfig
from actors.cluster.run_actors import LoadActor, RunActor
from actors.cluster.slow_hosts import SetNodeSpeeds, SlowHosts, refuse_real_speeds
from actors.cluster.telemetry import POLL_INTERVAL_S, LiveMetrics
from actors.faults.schedule import LOAD_HAS_ENDED, EventRow, FaultSchedule
from actors.faults.tolerance import NEVER_RECOVERED, excess_of_crashes
from actors.host_limits.queue_overflow import queue_conflict
from actors.host_limits.timeouts import timeout_conflict
from actors.protocols.clients.answer_log import Answers
from actors.protocols.clients.client_pool import client_range, drain_timeout_s
from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.loading import LOADING_S_MAX, loading_requests
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import Workload
from actors.protocols.types import NodeId
from actors.protocols.verdict.history_verdict import HistoryVerdict
from actors.protocols.verdict.run_verdict import histories_of
from actors.protocols.verdict.safety_check import (
    ExecutionSummary,
    check_safety,
    join_problems,
    most_advanced,
)
from actors.runtime.machine import CpuInterval, background_cpu_share, cpu_used
from actors.runtime.metrics import EnoughRule, MetricsTable, RunMetrics, end_of_bin_s
from actors.runtime.tracing.raw_trace import RawTrace
from actors.services.registry import SERVICES

SETTLE_TIMEOUT_S = 10.0
"""How long a lagging replica may stall after the load."""


class Cluster:
    """The actors of one run, from `async with` to its end.

    Raise ClusterError as soon as an actor dies that no fault has killed. Logs name the `run_id`.
    Pass `agents` to share node agents between runs; otherwise the run starts its own. `classes` has
    the actor class of each role. With a `pool`, actors are taken from it and returned to it.
    `set_node_speeds` slows down hosts that are not modelled.
    """

    _lifecycle_class = ActorLifecycle

    def __init__(
        self,
        config: WorkloadConfig,
        placement: PlacementConfig = DEFAULT_PLACEMENT,
        run_id: str = "",
        agents: NodeAgents | None = None,
        classes: ActorClasses = ACTOR_CLASSES,
        *,
        pool: ActorPool | None = None,
        set_node_speeds: SetNodeSpeeds = refuse_real_speeds,
    ) -> None:
        self._config = config
        self._set_node_speeds = set_node_speeds
        self._own_agents = NodeAgents(placement.sweep)
        self._lifecycle = self._lifecycle_class(
            config, placement, run_id, agents or self._own_agents, classes, pool=pool
        )
        self.places = self._lifecycle.places
        """The Ray node of each actor. Entering fills it, before the actors start."""
        self._group = self._lifecycle.group
        self._measured: dict[tuple[NodeId, int], tuple[MetricsTable, CpuInterval]] = {}
        """The latest measurements, by actor and process. A restarted actor has a new process."""
        self._raw_traces: dict[tuple[NodeId, int], RawTrace] = {}
        self._clocks = ClockOffsets(self._group, config.dilation)
        self._results: dict[NodeId, ClientResults] = {}
        self._events: list[EventRow] = []
        self._postponed_start_s = math.nan
        """When the measurement window began, if loading the store has postponed it."""
        self._unanswered: list[NodeId] = []
        """The client actors that still had outstanding requests some time after the load."""
        self._faults_ended_at = -math.inf
        """When the last fault or slowdown ended. The last replies may take until then."""

    async def __aenter__(self) -> Self:
        async with AsyncExitStack() as clean_up:
            clean_up.callback(self._own_agents.shut_down)
            clean_up.callback(self._lifecycle.close)
            clean_up.push_async_exit(self._keep_actors)
            await clean_up.enter_async_context(self._group.run_supervised())
            await self._lifecycle.start_all()
            await self._clocks.probe()
            self._slow_hosts = SlowHosts(self._config, self._lifecycle, self._set_node_speeds)
            clean_up.callback(self._slow_hosts.restore_nodes)
            self._clean_up = clean_up.pop_all()
        return self

    async def __aexit__(self, *failure: object) -> None:
        await self._clean_up.__aexit__(*failure)  # type: ignore[arg-type]

    async def _keep_actors(self, failure: object, *_: object) -> None:
        """Return the actors to the pool, unless the run ends with an exception."""
        if failure is None:
            await self._lifecycle.keep_actors()

    async def run(
        self,
        load_s: float,
        faults: FaultSchedule | None = None,
        window_start_s: float = 0.0,
        live: LiveMetrics | None = None,
        is_enough: EnoughRule | None = None,
        *,
        load_store_first: bool = False,
    ) -> None:
        """Load the system for `load_s` seconds, and wait until every request is answered.

        The load ends earlier if `is_enough` says so. The measurement window begins `window_start_s`
        seconds into the load, and the times of `faults` count from then. `live` receives the
        metrics of the run while it runs.

        With `load_store_first`, the window waits until the requests that load the store are
        answered, and its faults and the end of the load are postponed with it.

        Raise ClusterError if loading the store is too slow, a request is not answered, or a replica
        still lags in the end.
        """
        if live is not None:
            live.events = self._events
            for actor in self._group.members:
                self._group.spawn(self._poll_metrics, actor, live)
        if faults:
            await self._lifecycle.prepare_faults()
        await self._slow_hosts.set(self._slow_hosts.usual)
        await self._lifecycle.steady_cores()
        self._cpu_of_ray_before_s = ray_processes.cpu_by_process_s()
        self._cpu_used_before = cpu_used()
        # The hosts start to measure together with the clients, so that their times are comparable.
        hosts = self._group.with_role("replica", "coordinator")
        work: list[Awaitable[object]] = [self._group.call_all(hosts, RunActor.start_measuring)]
        loaded_s = 0.0
        if load_store_first and loading_requests(self._workload()):
            hosts_start_measuring = work.pop()  # The clients start in `_load_store` already.
            _, loaded_s = await asyncio.gather(hosts_start_measuring, self._load_store())
        # If loading the store took longer than the warm-up, postpone the window and the end.
        earliest_window_s = end_of_bin_s(loaded_s)  # Metrics are sampled in whole bins of time.
        if earliest_window_s > window_start_s:
            self._postponed_start_s = earliest_window_s
            load_s += self._postponed_start_s - window_start_s
            window_start_s = self._postponed_start_s
        work.append(self._run_clients(load_s, is_enough, earliest_window_s))
        if faults:
            injector = FaultInjector(
                self._lifecycle,
                faults,
                self._config,
                window_start_s=window_start_s,
                collect=self._collect,
                events=self._events,
                slow_hosts=self._slow_hosts,
            )
            work.append(self._inject_faults(injector, load_s, loaded_s))
        await asyncio.gather(*work)
        if self._config.soft_quota_cores:  # The checks that follow are not the protocol's work.
            await self._lifecycle.lift_quotas()
        if self._slow_hosts.speeds or self._config.soft_quota_cores:
            await self._end_slowness(load_s)
        await self._wait_for_last_replies()
        await self._settle()

    async def measurements(self) -> RunMetrics:
        """Return the measurements, and whether the live replicas executed the same requests."""
        await self._collect(list(self._group.members))
        await self._clocks.probe()
        safety, verdict = await self._verdicts()
        clients = self._results.items()
        service_times = {}
        if self._config.arrival_rate_rps:  # For closed-loop clients, they equal the latencies.
            service_times = {client: results.service_times for client, results in clients}
        cpu_of_actors = [used for _, used in self._measured.values()]
        cores = self._lifecycle.core_conditions
        cpu_of_run = [*cpu_of_actors, *(each.loops_cpu for each in cores)]
        return RunMetrics(
            actor_metrics=[(actor, table) for (actor, _), (table, _) in self._measured.items()],
            latencies={client: results.latencies for client, results in clients},
            service_times=service_times,
            safety_violation=join_problems(safety, verdict.safety),
            linearizability_checked=verdict.checked,
            events=sorted(self._events),
            nodes=self._lifecycle.placement.node_count,
            machines=len({before.machine for before, _ in cpu_of_actors}),
            background_cpu_share=background_cpu_share(cpu_of_run, self._cpu_of_harness()),
            cores_kept_awake=min((float(each.were_awake) for each in cores), default=math.nan),
            usual_probe_ms=self._lifecycle.usual_probe_ms,
            operations=[results.operations for results in self._results.values()],
            window_start_s=self._postponed_start_s,
            unsent={client: results.unsent for client, results in clients if results.unsent},
            verdict=verdict,
            traces=[self._clocks.align(each.sampled()) for each in self._raw_traces.values()],
        )

    def _cpu_of_harness(self) -> CpuInterval:
        """Return the CPU used by the driver and by Ray's services and this job's other workers."""
        actors = {process for _, process in self._measured}
        ray_s = sum(
            used_s - self._cpu_of_ray_before_s.get(process, 0.0)
            for process, used_s in ray_processes.cpu_by_process_s().items()
            if process not in actors
        )
        used = cpu_used()
        return self._cpu_used_before, used._replace(process_s=used.process_s + ray_s)

    async def _verdicts(self) -> tuple[str, HistoryVerdict]:
        """Return "ok" or the problems of the replicas, and the verdict on the histories."""
        summaries = await self._execution_summaries()
        by_clock: defaultdict[str, list[Answers]] = defaultdict(list)
        for results in self._results.values():
            by_clock[results.clock].append(results.answers)
        acknowledged, reads = self._answered_per_client(summaries)
        histories = histories_of(summaries, reads, self._workload(), list(by_clock.values()))
        keys = histories.to_read_back()  # The final values of these keys reveal lost writes.
        final_values = [keys[:0]]  # An empty array of the right type.
        if len(keys):
            for summary in most_advanced(summaries).values():
                replica = NodeId("replica", summary.host)
                values = await self._group.call(replica, ReplicaActor.read_back, summary, keys)
                final_values.append(values)
        verdict = histories.judge(np.concatenate(final_values))
        return check_safety(summaries, acknowledged, reads), verdict

    async def _execution_summaries(self) -> list[ExecutionSummary]:
        replicas = self._group.with_role("replica")
        answers = await self._group.call_all(replicas, ReplicaActor.execution_summaries)
        return [summary for host_summaries in answers.values() for summary in host_summaries]

    def _workload(self) -> Workload:
        return SERVICES.find(self._config.service).workload(self._config)

    # --- Running ---

    async def _load_store(self) -> float:
        """Start the clients; return after how many seconds the last one has loaded the store."""
        clients = self._group.with_role("client_actor")
        work_s = LOADING_S_MAX * self._config.dilation
        loaded_s = await self._group.call_all_within(work_s, clients, LoadActor.load_store)
        return max(loaded_s.values())

    async def _run_clients(
        self, load_s: float, is_enough: EnoughRule | None, loaded_s: float
    ) -> None:
        """Run the clients until the load ends, and note the client actors that lack replies."""
        run_s = (load_s + drain_timeout_s(self._config)) * self._config.dilation
        clients = self._group.with_role("client_actor")
        early_end = None
        if is_enough is not None:
            early_end = asyncio.ensure_future(self._end_load_when(is_enough, loaded_s))
        try:
            answered = await self._group.call_all_within(run_s, clients, LoadActor.run, load_s)
        finally:
            if early_end:
                early_end.cancel()
        self._unanswered = [client for client, is_answered in answered.items() if not is_answered]

    async def _inject_faults(self, injector: FaultInjector, load_s: float, loaded_s: float) -> None:
        await injector.run(load_s, ago_s=loaded_s)
        self._faults_ended_at = time.monotonic()

    async def _end_slowness(self, load_s: float) -> None:
        """Give slow hosts their full speed, once they have had time for their last replies."""
        await self._slow_hosts.set({})
        self._faults_ended_at = time.monotonic()
        if self._unanswered:  # Then this cuts their waits short.
            ended_s = load_s + drain_timeout_s(self._config)
            self._events.append((ended_s, "heal", "", LOAD_HAS_ENDED))

    async def _wait_for_last_replies(self) -> None:
        """Raise ClusterError if requests stay unanswered after the load and the faults have ended.

        On a busy machine, the processes of restarted hosts may start long after the load. The
        service cannot answer before that, so the timeout counts from then.
        """
        timeout_s = drain_timeout_s(self._config) * self._config.dilation
        left_s = max(0.0, self._faults_ended_at + timeout_s - time.monotonic())
        answered = await self._group.call_all_within(
            left_s, self._unanswered, LoadActor.wait_answered, left_s
        )
        for client, is_answered in answered.items():
            if not is_answered:
                reason = f"{client} still has outstanding requests after the run"
                if conflict := timeout_conflict(self._config) or queue_conflict(self._config):
                    reason += f"; {conflict}"
                raise ClusterError(f"{NEVER_RECOVERED}: {await self._excess() or reason}")

    async def _excess(self) -> str:
        """Return the `excess_of_crashes` among the hosts as they are now."""
        replicas = self._group.with_role("replica")
        recovered = await self._group.call_all(replicas, ReplicaActor.wait_recovered, 0.0)
        recovering = sum(not has_recovered for has_recovered in recovered.values())
        return excess_of_crashes(self._config, up=len(recovered), recovering=recovering)

    async def _end_load_when(self, is_enough: EnoughRule, loaded_s: float) -> None:
        """Poll the latencies of the clients, and end the load as soon as `is_enough` says so."""
        clients = self._group.with_role("client_actor")
        tables: dict[NodeId, LatencyTable] = {}
        with suppress(ClusterError):  # Then the load fails, too.
            while not tables or not is_enough(list(tables.values()), loaded_s):
                await asyncio.sleep(POLL_INTERVAL_S)
                tables = await self._group.call_all(clients, LoadActor.latency_table)
            await self._group.call_all(clients, LoadActor.end_load)

    async def _settle(self) -> None:
        """Wait until all replicas have executed the same batches, so that they can be compared.

        On a slow link, that may take as long as a fault has lasted. So only a stall fails.
        """
        behind = self._group.with_role("replica")
        summaries = await self._execution_summaries()
        goal = {group: summary.batches for group, summary in most_advanced(summaries).items()}
        settle_s = SETTLE_TIMEOUT_S * self._config.dilation
        while True:
            settled = await self._group.call_all_within(
                settle_s, behind, ReplicaActor.wait_executed, goal, settle_s
            )
            behind = [replica for replica, in_time in settled.items() if not in_time]
            if not behind:
                return
            earlier, summaries = summaries, await self._execution_summaries()
            for replica in behind:
                batches = _executed_batches(replica, summaries)
                if batches == _executed_batches(replica, earlier):
                    raise ClusterError(
                        f"{replica} has executed only {batches} batches after the run, and no "
                        f"more for {SETTLE_TIMEOUT_S:g} s; the log has {sum(goal.values())}"
                    )

    # --- Measuring ---

    async def _poll_metrics(self, actor: NodeId, live: LiveMetrics) -> None:
        while True:
            with suppress(Exception):  # Only a display needs this, so no error may fail the run.
                live.record(actor, *await self._group.call(actor, RunActor.latest_metrics))
            await asyncio.sleep(live.interval_s(actor, is_modelled=self._config.is_modelled))

    async def _collect(self, addresses: Iterable[NodeId]) -> None:
        """Collect the measurements of actors, so that a later pause or kill cannot lose them."""
        running = self._group.running(addresses)
        processes = {address: self._group.members[address].process for address in running}
        answers, raw_traces = await asyncio.gather(
            self._group.call_all(running, RunActor.measurements),
            self._group.call_all(running, RunActor.raw_trace),
        )
        for raw_trace in filter(None, raw_traces.values()):
            self._raw_traces[raw_trace.node, processes[raw_trace.node]] = raw_trace
        for address, measured in answers.items():
            self._measured[address, processes[address]] = measured
        clients = [address for address in running if address.role == "client_actor"]
        self._results |= await self._group.call_all(clients, ClientActor.results)

    def _answered_per_client(
        self, summaries: Iterable[ExecutionSummary]
    ) -> tuple[NDArray[np.uint32], NDArray[np.uint32]]:
        """Count each client's answered requests, and how many of them bypassed the log.

        A killed client actor cannot report its clients' counts. They are derived from what
        the replicas have executed, so they always pass the safety check.
        """
        completed, last_sequences, reads = np.zeros((3, self._config.clients), np.uint32)
        for summary in most_advanced(summaries).values():
            completed += summary.executions
            last_sequences = np.maximum(last_sequences, summary.last)
        if self._config.reads_from != "log":  # Reads leave gaps in the executed sequences.
            reads = last_sequences - completed
            completed = last_sequences
        for client in self._group.with_role("client_actor"):
            clients = client_range(self._config, client.number)
            rows = slice(clients.start, clients.stop)
            completed[rows] = self._results[client].completed
            reads[rows] = self._results[client].reads
        return completed, reads


def _executed_batches(replica: NodeId, summaries: Iterable[ExecutionSummary]) -> int:
    return sum(summary.batches for summary in summaries if summary.host == replica.number)
