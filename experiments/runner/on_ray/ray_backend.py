"""The backend that executes runs in real time, with actors on a Ray cluster.

It executes each run once, and reports any `Incident`. `judge` decides whether to repeat the run.
Actors are kept from one run to the next, in a pool.
"""

import asyncio
import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import Self

from actors.cluster import ray_nodes
from actors.cluster.actor_lifecycle import ACTOR_CLASSES
from actors.cluster.actor_pool import ActorPool
from actors.cluster.cluster import Cluster
from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.system_cluster import SystemCluster
from actors.cluster.external_systems.system_lifecycle import SYSTEM_ACTORS
from actors.cluster.inventory import Node, this_node
from actors.cluster.links import Link
from actors.cluster.node_agent import NodeAgents
from actors.cluster.node_selector import NodeSelector
from actors.cluster.null_actor import NULL_ACTORS
from actors.cluster.placement import PlacementConfig
from actors.cluster.round_trip import round_trip_s
from actors.cluster.telemetry import LiveMetrics
from actors.cluster.usual_speed import UsualSpeed
from actors.faults.schedule import FaultError
from actors.notation.formatting import counted
from actors.runtime.metrics import RunMetrics
from actors.systems.registry import is_system
from experiments.errors import ConnectionFailed, RunFailed
from experiments.metrics.run_result import RunResult, to_tables
from experiments.metrics.stopping_rule import StoppingRule
from experiments.runner.events import Ended, Incident, RunEvent, Started
from experiments.runner.execution import execute_together
from experiments.runner.on_ray.address_line import AddressLine
from experiments.runner.on_ray.duet_partners import duets_of
from experiments.runner.on_ray.machine_speed import (
    incident_of,
    invalidate_if_late,
)
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_connection import RayConnection, noticing_lost_head
from experiments.runner.on_ray.sweep_nodes import SweepNodes, placement_of
from experiments.runner.simulated.window_pilots import with_piloted_windows_isolated
from experiments.signals import run_async
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig, digest_own_files
from experiments.terminal import Terminal
from experiments.testbed.slow_nodes import set_node_speeds

_log = logging.getLogger(__name__)


class RayBackend:
    """Executes runs on the Ray cluster at `address`, or on a local Ray of its own.

    `telemetry` receives live metrics of its runs. Backends that share an `address_line` print the
    addresses of a cluster only once. Backends that share a `floor` keep each other's placement.
    Ray lists the actors and placement groups under the name `sweep`. Soft quotas are shares of the
    `usual_speed`.
    """

    def __init__(
        self,
        address: str | None = None,
        telemetry: LiveMetrics | None = None,
        address_line: AddressLine | None = None,
        floor: PlacementFloor | None = None,
        sweep: str = "",
        *,
        usual_speed: UsualSpeed | None = None,
    ) -> None:
        self._connection = RayConnection(address)
        self._sweep = sweep
        self._is_cluster = address is not None
        self._shortages: set[tuple[int, int]] = set()
        """The pairs (hosts, nodes) about which the user has been warned."""
        self._round_trips_s: dict[tuple[NodeSelector, ...], float] = {}
        """By host selectors. Each is measured once, so that all pilots use the same value."""
        self._telemetry = telemetry
        self._address_line = address_line or AddressLine(Terminal())
        self._nodes = SweepNodes(floor or PlacementFloor(), sweep, self._show_wait)
        self._usual_speed = usual_speed or UsualSpeed()
        self._agents = NodeAgents(sweep, self._usual_speed)
        self._pool = ActorPool()
        self._has_ray_just_died = False

    def __enter__(self) -> Self:
        self._connection.__enter__()
        return self

    def __exit__(self, *_: object) -> None:
        with ExitStack() as cleanup:  # If Ctrl-C interrupts one step, the others still run.
            cleanup.callback(self._connection.__exit__)
            cleanup.enter_context(noticing_lost_head())
            cleanup.callback(self._nodes.release)
            cleanup.callback(self._agents.shut_down)
            self._pool.shut_down()

    def survey(self, config: RunConfig) -> list[Node]:
        """Wait for a run's nodes and describe them; none if it cannot fit. Raise ClusterError."""
        if self._connection.is_own:
            return [this_node()]
        with noticing_lost_head():
            self._nodes.prepare([config])
            return self._nodes.survey(config)

    def measure_links(self, config: RunConfig) -> list[Link]:
        """Wait for a run's nodes and measure the links between them. Raise ClusterError."""
        if self._connection.is_own:
            return []
        with noticing_lost_head():
            self._nodes.prepare([config])
            return self._nodes.measure_links(config)

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        """Execute runs one at a time, since each needs the machines for itself.

        Only the runs of a duet run together. Other sweeps on the same nodes wait until this backend
        is closed. If a local Ray dies, it is restarted.

        Raises ConnectionFailed if the new Ray dies in the next run too, if a Ray dies that was not
        started here, or if a lost node is not replaced.
        """
        paired = []
        with noticing_lost_head():
            for run in runs:
                if run.config.pairing == "duet":
                    paired.append(run)
                else:
                    yield from self._execute([run])
            for duet in duets_of(paired):
                yield from self._execute(duet)

    def _execute(self, runs: Sequence[RunSpec]) -> Iterator[RunEvent]:
        """Execute a run or a duet. If one run fails, all do."""
        runs = self._prepare(runs)
        yield from map(Started, runs)
        configs = {run.run_id: run.config for run in runs}
        results = execute_together(partial(self._run_together, configs), len(runs))
        is_checked = any(result.safety for result in results)
        accident = None if is_checked else self._accident([*configs.values()])
        self._has_ray_just_died = accident is Incident.RAY_DIED
        results = self._nodes.with_layouts([*configs.values()], results)
        for run, result in zip(runs, results, strict=True):
            yield Ended(run, result, accident or incident_of(run.config, result))

    def _accident(self, configs: Sequence[RunConfig]) -> Incident | None:
        """Return what has befallen the cluster of failed runs, and restart a dead local Ray."""
        if not ray_nodes.is_ray_gone():
            return self._nodes.accident(configs)
        if self._has_ray_just_died:
            raise ConnectionFailed("Ray died again after its restart")
        self._restart_ray()
        return Incident.RAY_DIED

    def _prepare(self, runs: Sequence[RunSpec]) -> list[RunSpec]:
        """Make Ray and the nodes ready for a run or a duet, and plan its windows."""
        if ray_nodes.is_ray_gone():  # It may have died between two runs.
            self._restart_ray()
        if self._nodes.has_draining_node():
            # Idle actors would keep the node alive, and it counts towards `max_workers`.
            self._pool.shut_down()
            self._agents.shut_down()
        self._nodes.prepare([run.config for run in runs], is_private=self._connection.is_own)
        if not self._connection.is_own:  # `check_runs` has checked this machine.
            self._nodes.check_memory([run.config for run in runs])
        self._print_addresses(runs[0].config)
        return [self._with_final_windows(run) for run in runs]

    def _show_wait(self, rivals: str) -> None:
        if self._telemetry is not None:
            self._telemetry.waiting_for = rivals

    def _print_addresses(self, config: RunConfig) -> None:
        if self._is_cluster:
            placement = placement_of(config)
            hosts = placement.of_hosts(config.replicas)
            of_clients = ray_nodes.ip_addresses([placement.client_selector])
            self._address_line.print(ray_nodes.ip_addresses(hosts), of_clients)

    def _with_final_windows(self, run: RunSpec) -> RunSpec:
        """Return a run with windows sized for the distance between its nodes."""
        if run.has_final_windows or not run.config.planned:
            return run
        selectors = tuple(placement_of(run.config).of_hosts(run.config.replicas))
        if self._is_cluster and selectors not in self._round_trips_s:
            self._round_trips_s[selectors] = round_trip_s(selectors)
        distance_s = self._round_trips_s.get(selectors, 0.0)
        config = with_piloted_windows_isolated(run.config, distance_s, run.walk)
        return run._replace(config=config, has_final_windows=True)

    def _restart_ray(self) -> None:
        # The former actors died with Ray.
        self._agents = NodeAgents(self._sweep, self._usual_speed)
        self._pool = ActorPool()
        self._connection.renew()

    def run(self, config: RunConfig, run_id: str = "", /) -> RunResult:
        """Execute one run outside a sweep; raises RunFailed. Its actors log `run_id`."""
        (result,) = self._run_together({run_id: config})
        return result

    def _run_together(self, configs: Mapping[str, RunConfig]) -> list[RunResult]:
        """Execute runs, given by their ids, whose loads begin together; raises RunFailed."""
        for config in configs.values():
            own_files = config.own_files
            # The checksums of the user's files show the pool whether its actors have outdated code.
            with suppress(OSError):  # If a file was removed, the run itself reports that.
                own_files = digest_own_files(config)
            self._pool.prepare(config.workload_config(), own_files)
        try:
            with noticing_lost_head():
                return run_async(self._measure_all(configs))
        except (ClusterError, ConnectionFailed, FaultError, RunFailed) as error:
            raise RunFailed(f"{error}{self._nodes.advice([*configs.values()])}") from error

    def _warn_of_shared_nodes(self, hosts: int, nodes: int) -> None:
        """Warn once if hosts share nodes of a cluster, whose user expects a machine for each."""
        if self._is_cluster and nodes < hosts and (hosts, nodes) not in self._shortages:
            self._shortages.add((hosts, nodes))
            _log.warning(
                "%d hosts share %s of the cluster, so they compete for cores, and messages "
                "within a node do not cross the network. Add nodes, or check `ray status` for "
                "missing ones.",
                hosts,
                counted(nodes, "node"),
            )

    async def _measure_all(self, configs: Mapping[str, RunConfig]) -> list[RunResult]:
        start = asyncio.Barrier(len(configs))
        windows = [StoppingRule.of(config, config.load_s) for config in configs.values()]
        placements = self._nodes.placements([*configs.values()])
        clusters = list(map(self._cluster, configs.values(), configs, placements, strict=True))
        if self._telemetry is not None:
            self._telemetry.places = clusters[0].places
        lives = [self._telemetry, *[None] * (len(configs) - 1)]  # It describes only the first run.
        measuring = [
            asyncio.ensure_future(_measure(cluster, config, window, live, start))
            for cluster, config, window, live in zip(
                clusters, configs.values(), windows, lives, strict=True
            )
        ]
        try:
            measured = await asyncio.gather(*measuring)
        finally:  # After a failure, the other runs must stop their actors, too.
            for task in measuring:
                task.cancel()
            await asyncio.wait(measuring)
        return list(map(self._result, configs.values(), clusters, measured, windows, strict=True))

    def _cluster(self, config: RunConfig, run_id: str, placement: PlacementConfig) -> Cluster:
        workload = config.workload_config()
        arguments = workload, placement, run_id, self._agents
        if is_system(workload.protocol):
            return SystemCluster(*arguments, SYSTEM_ACTORS, set_node_speeds=set_node_speeds)
        actor_classes = NULL_ACTORS if config.backend == "null_actor" else ACTOR_CLASSES
        return Cluster(*arguments, actor_classes, pool=self._pool, set_node_speeds=set_node_speeds)

    def _result(
        self, config: RunConfig, cluster: Cluster, measured: RunMetrics, steady: StoppingRule | None
    ) -> RunResult:
        self._warn_of_shared_nodes(config.replicas, measured.nodes)
        result = to_tables(measured, steady).with_breakdown(config, measured.traces)
        result = result.with_placement(config, cluster.places)
        return invalidate_if_late(result.measured_config(config), result)


async def _measure(
    cluster: Cluster,
    config: RunConfig,
    steady: StoppingRule | None,
    live: LiveMetrics | None,
    start: asyncio.Barrier,
) -> RunMetrics:
    """Start the hosts and the clients, apply the load and the faults, and collect the metrics.

    The load begins once all runs at `start` are ready. With `steady`, the run ends as soon as its
    results have converged.
    """
    async with cluster:
        await start.wait()
        await cluster.run(
            config.load_s,
            config.fault_schedule(),
            config.warmup_s,
            live,
            steady.is_enough if steady else None,
            load_store_first=True,
        )
        return await cluster.measurements()
