"""Chooses the backend for each run: the simulator, or Ray actors.

A run on Ray actors takes place in real time, and is called *live*. Before any run starts, this
module also checks that the machine or the cluster can execute the live runs.
"""

import time
from collections.abc import Sequence
from contextlib import ExitStack
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import cast

from actors.cluster.external_systems.host_node import why_links_cannot_be_cut
from actors.cluster.telemetry import LiveMetrics
from actors.cluster.usual_speed import UsualSpeed
from actors.faults import schedule
from actors.runtime.cores import available_memory_bytes
from actors.systems import registry
from actors.transport.ports import declared_ports
from experiments.errors import InputError
from experiments.runner import store_memory
from experiments.runner.on_ray.address_line import AddressLine
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_address import (
    connected_cluster,
    find_cluster,
    warn_of_idle_nodes,
)
from experiments.runner.simulated.local_pool import LocalWorkerPool, WorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.runner.survey.suite_survey import SurveyingBackend
from experiments.runner.sweep import Backend
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig


class Provider:
    """Creates the real backends, and observes their machines. A test may supply its own."""

    def check(self, runs: Sequence[RunSpec], address: str | None) -> None:
        """Raise InputError if a run is impossible at an address."""
        check_runs(runs, address)
        if live := [run for run in runs if run.config.backend != "simulation"]:
            # Ray is slow to import, and not always needed.
            from experiments.runner.on_ray.ray_connection import check_own_ray  # noqa: PLC0415

            warn_of_idle_nodes(address)
            check_own_ray(find_cluster(address), _cpus_needed(live))

    def create(self, backends: Backends, *, is_live: bool) -> Backend:
        """Return a closed backend with the options of `backends`."""
        if not is_live:
            return SimulatedBackend(worker_pool(backends.address, backends.sweep), backends.at_once)
        from experiments.runner.on_ray.ray_backend import RayBackend  # noqa: PLC0415 - As above.

        return RayBackend(
            find_cluster(backends.address),
            backends.telemetry,
            backends.address_line,
            backends.floor,
            backends.sweep,
            usual_speed=backends.usual_speed,
        )

    def wait_for_quiet(self, address: str | None, share_max: float, wait_s_max: float) -> float:
        """Wait until other programs use at most `share_max` of the CPU; return the seconds taken.

        A cluster's machines are observed only during a run, so there the whole time passes.
        """
        from experiments.runner.on_ray.quiet_machine import wait_until_quiet  # noqa: PLC0415 - Ray.

        began_s = time.monotonic()
        if address and find_cluster(address):
            time.sleep(wait_s_max)
        else:
            wait_until_quiet(share_max, wait_s_max)
        return time.monotonic() - began_s


PROVIDER: ContextVar[Provider] = ContextVar("provider")
"""Replaces the real `Provider` for all commands of a context: `with PROVIDER.set(own): ...`."""


@dataclass
class Backends:
    """Opens each backend when a run first needs it, and keeps it open until `close`.

    Simulation workers take about 1.5 s to start, and a local Ray about 7 s. They use the cluster
    that `find_cluster(address)` returns, on which only one is open at a time, or else this machine.
    """

    address: str | None
    telemetry: LiveMetrics | None = None
    at_once: int | None = None
    """The maximum number of concurrent simulations."""
    address_line: AddressLine | None = None
    floor: PlacementFloor | None = None
    sweep: str = ""
    """The name under which Ray lists the actors and tasks."""
    usual_speed: UsualSpeed = field(default_factory=UsualSpeed)
    provider: Provider = field(default_factory=lambda: PROVIDER.get(Provider()))

    def __post_init__(self) -> None:
        self._backends: dict[bool, Backend] = {}
        """The open backends, by whether their runs are live."""
        self._own_files: set[str] = set()
        """The digests of the user's files, such as a protocol, that the open backends run."""
        self._opened = ExitStack()

    def open_next(self, ready: Sequence[RunSpec]) -> tuple[Backend, list[RunSpec]]:
        """Return an open backend and its runs. Raise InputError if any run is impossible.

        Simulations come first, since nothing else may use the machine during a live run.
        """
        self.provider.check(ready, self.address)
        simulated = [run for run in ready if run.config.backend == "simulation"]
        runs, is_live = simulated or list(ready), not simulated
        own_files = {run.config.own_files for run in runs}
        if not own_files <= self._own_files:
            self.close()  # A worker keeps the version of a user's module that it imported first.
            self._own_files = own_files
        if is_live not in self._backends:
            if find_cluster(self.address):
                self.close()
            created = self.provider.create(self, is_live=is_live)
            self._backends[is_live] = self._opened.enter_context(created)
        backend = self._backends[is_live]
        if isinstance(backend, SimulatedBackend):
            self._fit_simulations(backend, [run.config for run in runs])
        return backend, runs

    def open_live(self, run: RunSpec) -> SurveyingBackend:
        """Return the open backend of a live run, which can also survey its nodes."""
        backend, _ = self.open_next([run])
        return cast("SurveyingBackend", backend)

    def close(self) -> None:
        """Close all backends, which ends their processes."""
        self._backends.clear()
        self._opened.close()

    def _fit_simulations(self, backend: SimulatedBackend, configs: Sequence[RunConfig]) -> None:
        """Run fewer simulations at once if their stores are large. Raise InputError."""
        largest = max(configs, key=store_memory.needed_bytes)
        if not (needed_bytes := store_memory.needed_bytes(largest)):
            backend.at_once = self.at_once
            return
        if find_cluster(self.address):
            from actors.cluster import ray_nodes  # noqa: PLC0415 - Ray is slow to import.

            nodes_bytes = list(ray_nodes.memory_bytes().values())
            store_memory.check_fits_on_any(largest, nodes_bytes)
        else:
            nodes_bytes = [available_memory_bytes()]
        fitting = store_memory.runs_fitting(needed_bytes, nodes_bytes)
        backend.at_once = min(fitting, self.at_once or fitting)


def check_runs(runs: Sequence[RunSpec], address: str | None) -> None:
    """Raise InputError if a run is impossible there. This does not connect to Ray."""
    cluster = find_cluster(address)
    if cluster is None:
        is_all_local = not _is_on_users_ray()
        local = (run for run in runs if is_all_local or run.config.backend == "simulation")
        store_memory.check_fits_here(run.config for run in local)
    if live := [run for run in runs if run.config.backend != "simulation"]:
        _check_systems(live, cluster)
        if cluster is None:
            _check_nodes(live)
            _check_ports()


def _is_on_users_ray() -> bool:
    """Return whether the user's program has called `ray.init`, whose nodes may be remote."""
    if not connected_cluster():
        return False
    from experiments.runner.on_ray.ray_connection import RayConnection  # noqa: PLC0415 - Slow.

    return not RayConnection.is_any_open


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
