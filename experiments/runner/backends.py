"""Chooses the backend for each run: the simulator, or Ray actors.

A run on Ray actors takes place in real time, and is called *live*. Before any run starts, this
module also checks that the machine or the cluster can execute the live runs.
"""

from collections.abc import Sequence

from actors.cluster.external_systems.host_node import why_links_cannot_be_cut
from actors.cluster.telemetry import LiveMetrics
from actors.faults import schedule
from actors.systems import registry
from actors.transport.ports import declared_ports
from experiments.errors import InputError
from experiments.runner.on_ray.address_line import AddressLine
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_address import find_cluster, warn_of_idle_nodes
from experiments.runner.simulated.local_pool import LocalWorkerPool, WorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.runner.sweep import Backend
from experiments.suite import RunSpec


def backends_for(  # noqa: PLR0917 - most are only passed on to the backends.
    runs: Sequence[RunSpec],
    address: str | None,
    telemetry: LiveMetrics | None = None,
    at_once: int | None = None,
    address_line: AddressLine | None = None,
    floor: PlacementFloor | None = None,
    sweep: str = "",
) -> list[tuple[Backend, list[RunSpec]]]:
    """Return the backends that `runs` need, in order, each with its runs.

    They use the cluster that `find_cluster(address)` returns, or else this machine. `telemetry`
    receives metrics of live runs, and `address_line` the addresses of their nodes. At most
    `at_once` simulated runs run at the same time. Raises InputError if a run needs a cluster, or
    more CPUs than the program's own Ray connection can provide, even with autoscaling.
    Live runs are placed no worse than `floor` allows. Ray lists their actors under `sweep`.
    """
    check_runs(runs, address)
    cluster = find_cluster(address)
    simulated = [run for run in runs if run.config.backend == "simulation"]
    live = [run for run in runs if run.config.backend != "simulation"]
    backends: list[tuple[Backend, list[RunSpec]]] = []
    if simulated:  # First, since nothing else may use the machine during a live run.
        backends.append((SimulatedBackend(worker_pool(address, sweep), at_once), simulated))
    if live:
        warn_of_idle_nodes(address)
        # Ray is slow to import, and not always needed.
        from experiments.runner.on_ray.ray_backend import RayBackend  # noqa: PLC0415
        from experiments.runner.on_ray.ray_connection import check_own_ray  # noqa: PLC0415

        check_own_ray(cluster, _cpus_needed(live))
        backends.append((RayBackend(cluster, telemetry, address_line, floor, sweep), live))
    return backends


def check_runs(runs: Sequence[RunSpec], address: str | None) -> None:
    """Raise InputError if a live run is impossible there. This does not connect to Ray."""
    if live := [run for run in runs if run.config.backend != "simulation"]:
        cluster = find_cluster(address)
        _check_systems(live, cluster)
        if cluster is None:
            _check_nodes(live)
            _check_ports()


def _cpus_needed(runs: Sequence[RunSpec]) -> int:
    """Return how many CPUs the largest run needs.

    Runs with modelled hosts do not count, because their actors can share CPUs.
    """
    unmodelled = [run.config for run in runs if not run.config.is_modelled]
    return max((config.replicas + config.client_actors for config in unmodelled), default=0)


def worker_pool(address: str | None, sweep: str = "") -> WorkerPool:
    """Return workers on the cluster that `find_cluster` finds, or processes of this machine."""
    cluster = find_cluster(address)
    if cluster is None:
        warn_of_idle_nodes(address)
        return LocalWorkerPool()
    from experiments.runner.on_ray.ray_pool import RayWorkerPool  # noqa: PLC0415 - Slow to import.

    return RayWorkerPool(cluster, sweep)


def _check_systems(runs: Sequence[RunSpec], address: str | None) -> None:
    """Raise InputError if an external system, such as etcd, is missing or cannot run as asked."""
    system_configs = [run.config for run in runs if registry.is_system(run.config.protocol)]
    for config in system_configs:
        try:
            registry.installed_version(config)
        except registry.NotInstalledError as error:
            raise InputError(f"protocol = {config.protocol}: {error}") from error
        if reason := registry.refusal(config, is_local=address is None):
            raise InputError(f"protocol = {config.protocol}: {reason}")
        for event in schedule.parse(config.faults):
            if event.action.verb != "cut":
                continue
            if reason := why_links_cannot_be_cut(bool(address)):
                raise InputError(f"faults: {event.action}: {reason}")


def _check_nodes(runs: Sequence[RunSpec]) -> None:
    """Raise InputError if a fault needs more nodes than a local Ray has."""
    for run in runs:
        for event in schedule.parse(run.config.faults):
            if event.action.verb == "kill" and event.action.targets[0].part == "node":
                reason = "needs a multi-node Ray cluster: pass its --address"
                raise InputError(f"faults: {event.action} {reason}")


def _check_ports() -> None:
    """Raise InputError if a local Ray would inherit a malformed port range."""
    try:
        declared_ports()
    except ValueError as error:
        raise InputError(str(error)) from error
