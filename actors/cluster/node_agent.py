"""Node agents: one helper actor on each Ray node, which does there what the driver cannot.

An agent sends signals to processes, to inject faults, and owns the directory in which the actors of
a run store their files. Under a soft quota, it also keeps the node's cores steady. `NodeAgent` is
the actor, and `NodeAgents` is how the driver calls them.
"""

import asyncio
import fcntl
import os
import shutil
import signal
import tempfile
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

import psutil
import ray
from ray.exceptions import RayError

from actors import operating_system
from actors.cluster import ray_nodes
from actors.cluster.actor_group import call_and_wait, failure_reason, kill_actors
from actors.cluster.actor_pool import ActorKind
from actors.cluster.errors import ClusterError
from actors.cluster.ray_client import answer_of
from actors.cluster.usual_speed import UsualSpeed
from actors.runtime.shared_numbers import BUDGET_SUFFIX
from actors.runtime.soft_quota import lift_quotas
from actors.runtime.steady_cores import CoreConditions, SteadyCores
from actors.runtime.work_probe import usual_probe_ms
from actors.transport.remote_methods import ActorMethod, start_call

PREFIX = "paxoscope-node-agent-"
"""How the directories of agents are named. No others may be removed."""

REPLY_GRACE_S = 0.5
"""How long an agent outlives its node, so that its reply is sent."""

STOP_TIMEOUT_S = 1.0
"""How long to wait for a process to stop. It may wait for a disk."""


class NodeAgent:
    """Sends signals to processes of one Ray node, stores the files of runs there, and can kill it.

    Its directory is locked while it lives. It removes the directories of agents that were killed.
    Raise OSError if it cannot create its own.
    """

    def __init__(self) -> None:
        for directory in Path(tempfile.gettempdir()).glob(f"{PREFIX}*"):
            with suppress(OSError):
                os.close(_lock(directory))  # This fails while its agent lives.
                shutil.rmtree(directory)
        # Until the directory is locked it has another prefix, so that no other agent removes it.
        unlocked = tempfile.mkdtemp(prefix=f"new-{PREFIX}")
        self._lock = _lock(unlocked)
        self._folder = Path(unlocked).rename(unlocked.replace(f"new-{PREFIX}", PREFIX))
        self._steady_cores: SteadyCores | None = None

    async def wait_for_failure(self) -> None:
        """Never return: the call fails when the agent ends."""
        await asyncio.Event().wait()

    async def run_directory(self, run: str = "") -> str:
        """Create a run's directory and return its path; without a run, the root directory."""
        folder = self._folder / run
        folder.mkdir(exist_ok=True)
        return str(folder)

    async def usual_probe_ms(self) -> float:
        """Time the work probe as hosts will: on their kind of core, which is kept awake."""
        with ExitStack() as undo:
            undo.callback(SteadyCores().stop)
            undo.callback(operating_system.pin_thread, operating_system.allowed_cores())
            operating_system.pin_thread(operating_system.equal_threads())
            return usual_probe_ms()

    async def steady_cores(self, *, shares_machine: bool) -> None:
        """Keep the cores awake, until `lift_quotas` or the run's end."""
        self._steady_cores = SteadyCores(shares_machine=shares_machine)

    async def lift_quotas(self) -> CoreConditions:
        """End the soft quotas of this node's hosts; return the conditions since `steady_cores`."""
        cores, self._steady_cores = self._steady_cores, None
        assert cores is not None, "the run has no soft quota"
        lift_quotas(self._folder)
        return cores.stop()

    async def clean_up_run(self) -> None:
        """Remove the files and the busy loops of the run that is over."""
        if self._steady_cores is not None:
            self._steady_cores.stop()
            self._steady_cores = None
        for path in self._folder.iterdir():
            if path.is_file():
                path.unlink()
            else:
                shutil.rmtree(path)

    async def signal(self, process: int, number: int) -> None:
        """Send a signal to a process of this node, if it still exists."""
        with suppress(ProcessLookupError, psutil.NoSuchProcess), ExitStack() as locked:
            if number != signal.SIGSTOP:
                os.kill(process, number)
                return
            # The actors of a limited host share a file, its budget, and lock it briefly. A process
            # that is suspended with that lock would block the other actor, too. So hold the lock
            # here until the process has stopped.
            for path in {file.path for file in psutil.Process(process).open_files()}:
                if path.endswith(BUDGET_SUFFIX):
                    fcntl.flock(locked.enter_context(Path(path).open()), fcntl.LOCK_EX)
            os.kill(process, number)
            deadline_s = time.monotonic() + STOP_TIMEOUT_S
            while not operating_system.has_stopped(process) and time.monotonic() < deadline_s:
                # With `asyncio.sleep`, another call could block the loop on our lock: a deadlock.
                time.sleep(0.001)

    async def kill_node(self) -> None:
        """Kill the raylet of this node and all of its processes, and then this one."""
        raylet = psutil.Process().parent()
        assert raylet is not None, "Ray starts its workers"
        processes = {raylet.pid, *(child.pid for child in raylet.children(recursive=True))}
        for process in processes - {os.getpid()}:
            await self.signal(process, signal.SIGKILL)
        asyncio.get_running_loop().call_later(REPLY_GRACE_S, os.kill, os.getpid(), signal.SIGKILL)

    async def shut_down(self) -> None:
        """Remove and unlock the directory."""
        shutil.rmtree(self._folder, ignore_errors=True)
        os.close(self._lock)


class NodeAgents:
    """The agents of one driver, by Ray node. They start when first called, and serve all runs."""

    def __init__(self, sweep: str = "", usual_speed: UsualSpeed | None = None) -> None:
        self._sweep = sweep
        self._usual_speed = usual_speed or UsualSpeed()
        self._actors: dict[str, Any] = {}  # Ray types its handles as Any.

    async def call[**P, T](
        self, node: str, method: ActorMethod[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call the agent of a node and return its answer; raise ClusterError if it has died."""
        if node not in self._actors:
            kind = ActorKind.of(ray.remote(NodeAgent), node, self._sweep, "node_agent", peers=0)
            self._actors[node] = kind.create()
        try:
            return await answer_of(start_call(self._actors[node], method, *args, **kwargs))
        except RayError as error:
            self.forget(node)  # The next run gets another one.
            raise ClusterError(f"node {node} has no node agent: {failure_reason(error)}") from error

    async def usual_probe_ms(self, nodes: Iterable[str]) -> float:
        """Return the time of the work probe by which hosts on these nodes pay their soft quotas."""
        time_on = partial(self.call, method=NodeAgent.usual_probe_ms)
        return await self._usual_speed.measure(nodes, time_on)

    def call_nowait[**P, T](
        self, node: str, method: ActorMethod[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> None:
        """Call an agent, if it is running, without waiting for it."""
        if node in self._actors:
            start_call(self._actors[node], method, *args, **kwargs)

    def forget(self, node: str) -> None:
        """Forget the agent of a node that is lost."""
        self._actors.pop(node, None)

    def clean_up_run(self) -> None:
        """Have all agents remove the files of the run that is over."""
        call_and_wait(self._actors.values(), NodeAgent.clean_up_run)

    def shut_down(self) -> None:
        """Stop all agents, which remove their directories."""
        actors = list(self._actors.values())
        self._actors = {}
        if actors and ray_nodes.is_ray_gone():
            return  # They are gone, too, and calls to Ray would end this process.
        try:
            call_and_wait(actors, NodeAgent.shut_down)
        finally:
            kill_actors(actors)


def _lock(folder: str | Path) -> int:
    """Lock a directory; return its file descriptor. Raise OSError if it is locked already."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(descriptor)
        raise
    return descriptor
