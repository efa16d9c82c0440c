"""Tests of node agents: first without Ray, then during several runs on Ray."""

import asyncio
import fcntl
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import psutil
import pytest
import ray
from ray._private import state

from actors.cluster import ray_nodes
from actors.cluster.errors import ClusterError
from actors.cluster.node_agent import NodeAgent, NodeAgents
from actors.runtime.shared_numbers import BUDGET_SUFFIX
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.on_ray import TIMEOUT_S


def test_an_agent_empties_its_directory_after_a_run_and_removes_it_at_shutdown() -> None:
    async def test() -> None:
        agent, other = NodeAgent(), NodeAgent()
        folder = Path(await agent.run_directory())
        assert folder.is_dir()
        assert await agent.run_directory() == str(folder) != await other.run_directory()
        (folder / "replica-0").mkdir()
        (folder / "replica-0" / "journal").write_bytes(b"x")
        (folder / "host-0.budget").write_bytes(b"x")
        run = Path(await agent.run_directory("a run"))
        assert run.parent == folder
        assert run.is_dir()
        await agent.clean_up_run()
        assert not any(folder.iterdir())
        await other.shut_down()
        assert folder.is_dir()
        await agent.shut_down()
        assert not folder.exists()

    asyncio.run(test())


@pytest.mark.long
def test_an_agent_removes_only_the_directories_of_killed_agents(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    killed = (
        "import asyncio, os\n"
        "from actors.cluster.node_agent import NodeAgent\n"
        "print(asyncio.run(NodeAgent().run_directory()), flush=True)\n"
        "os.kill(os.getpid(), 9)\n"
    )

    async def test() -> None:
        running = NodeAgent()
        result = subprocess.run(
            [sys.executable, "-c", killed],
            env={**os.environ, "TMPDIR": str(tmp_path)},
            capture_output=True,
            text=True,
            check=False,
        )
        leftover = Path(result.stdout.strip())
        (leftover / "replica-0").mkdir()
        (leftover / "replica-0" / "journal").write_bytes(b"x")
        results = tmp_path / "paxoscope-results"
        results.mkdir()
        NodeAgent()
        assert not leftover.exists()
        assert results.is_dir()
        assert Path(await running.run_directory()).is_dir()

    asyncio.run(test())


@pytest.mark.system
def test_killing_a_ray_node_kills_its_raylet_and_all_processes_below() -> None:
    """Here a shell replaces the raylet. Its children are an agent and another process."""
    agent = (
        "import asyncio\n"
        "from actors.cluster.node_agent import NodeAgent\n"
        "async def end():\n"
        "    await NodeAgent().kill_node()\n"
        "    print('answered', flush=True)\n"
        "    await asyncio.Event().wait()\n"
        "asyncio.run(end())\n"
    )
    shell = ["sh", "-c", 'sleep 1000 & echo $!; "$@"; true', "sh", sys.executable, "-c", agent]
    raylet = subprocess.Popen(shell, stdout=subprocess.PIPE, text=True)
    output, _ = raylet.communicate(timeout=TIMEOUT_S)  # Returns when all children have ended.
    pid, *answers = output.split()
    assert answers == ["answered"]
    assert raylet.returncode == -signal.SIGKILL
    assert not psutil.pid_exists(int(pid)) or psutil.Process(int(pid)).status() == "zombie"


def test_signals_to_missing_processes_are_ignored() -> None:
    async def test() -> None:
        agent = NodeAgent()
        one, other = (
            subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])
            for _ in range(2)
        )
        for process in (one, other):
            await agent.signal(process.pid, signal.SIGKILL)
        assert one.wait() == other.wait() == -signal.SIGKILL
        await agent.signal(one.pid, 0)  # Signal 0 is harmless if another process has this id now.
        await agent.shut_down()

    asyncio.run(test())


def test_a_paused_process_does_not_hold_the_budget_of_its_host(tmp_path: Path) -> None:
    """Otherwise it would stop the other actor of its host, too."""
    path = tmp_path / f"host-0{BUDGET_SUFFIX}"
    program = (
        "import time\n"
        "from pathlib import Path\n"
        "from threading import Thread\n"
        "from actors.host_limits.resource_budget import HostResources\n"
        "from actors.protocols.config import HostLimits\n"
        f"budget = HostResources(HostLimits(), Path({str(path)!r}))\n"
        "print('ready', flush=True)\n"
        "def use():\n"
        "    while True:\n"
        "        with budget._lock:\n"
        "            budget._reserve_core(0.0, 1.0)\n"
        "            time.sleep(0.001)\n"
        "        time.sleep(0.001)\n"
        "Thread(target=use).start()\n"  # As the event loop of a Ray actor.
    )

    command = [sys.executable, "-c", program]

    async def test() -> None:
        agent = NodeAgent()
        host = [subprocess.Popen(command, stdout=subprocess.PIPE) for _ in range(2)]

        async def signal_both(number: signal.Signals) -> None:
            await asyncio.gather(*(agent.signal(each.pid, number) for each in host))

        for each in host:
            assert each.stdout is not None
            each.stdout.readline()
        try:
            for _ in range(20):
                await signal_both(signal.SIGSTOP)
                with path.open() as budget:  # Raises if it is locked.
                    fcntl.flock(budget, fcntl.LOCK_EX | fcntl.LOCK_NB)
                reserved = path.read_bytes()
                await signal_both(signal.SIGCONT)
                while path.read_bytes() == reserved:
                    await asyncio.sleep(0)
        finally:
            for each in host:
                each.kill()
                each.communicate()
        await agent.shut_down()

    asyncio.run(test())


def test_agents_are_not_called_if_ray_is_gone(monkeypatch: pytest.MonkeyPatch) -> None:
    """A call would end the process, for instance after Ctrl-C."""
    agents = NodeAgents()
    agents._actors["node"] = object()
    monkeypatch.setattr(ray_nodes, "is_ray_gone", lambda: True)
    agents.shut_down()


# --- On Ray ---------------------------------------------------------------------------------------


def process(agents: NodeAgents, node: str) -> psutil.Process:
    """Return the process of the agent of a node."""
    return psutil.Process(state.actors()[agents._actors[node]._actor_id.hex()]["Pid"])


def node() -> str:
    """Return the id of the Ray node on which the tests run."""
    return ray.get_runtime_context().get_node_id()


def folder_of(agents: NodeAgents) -> Path:
    async def ask() -> Path:
        return Path(await agents.call(node(), NodeAgent.run_directory))

    return asyncio.run(ask())


@pytest.mark.ray
@pytest.mark.long
def test_an_agent_serves_several_runs_and_is_replaced_if_it_dies(live: RayBackend) -> None:
    agents = NodeAgents()
    folder = folder_of(agents)
    first = process(agents, node())
    (folder / "replica-0").mkdir()
    agents.clean_up_run()
    assert folder_of(agents) == folder
    assert process(agents, node()) == first
    assert not any(folder.iterdir())
    first.kill()
    first.wait(TIMEOUT_S)
    with pytest.raises(ClusterError, match=f"node {node()} has no node agent: "):
        folder_of(agents)
    new = folder_of(agents)
    second = process(agents, node())
    assert new != folder
    assert not folder.exists()
    agents.shut_down()
    assert not new.exists()
    second.wait(TIMEOUT_S)
