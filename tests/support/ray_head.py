"""Starts separate Ray clusters with a dashboard, on free ports and with one or more nodes."""

import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

import psutil

from experiments.testbed import ray_start
from tests.support.guardian import if_abandoned
from tests.support.on_ray import TIMEOUT_S

BIN = Path(sys.executable).parent


class Head(NamedTuple):
    """The head node of a cluster, with its addresses. `address` is that of Ray's dashboard."""

    address: str
    folder: Path
    gcs: str
    """Address for drivers."""
    client: str
    """Address for Ray clients."""
    metrics: str
    """Address for Prometheus."""
    process: psutil.Process
    """The parent of all processes of the node."""

    def signal(self, number: signal.Signals) -> None:
        """Send a signal to all processes of the node."""
        for each in [self.process, *self.process.children(recursive=True)]:
            with suppress(psutil.NoSuchProcess):  # It may have ended with another.
                each.send_signal(number)

    def nodes(self) -> int:
        """Return the number of live nodes in the cluster."""
        nodes = self._ask("/api/v0/nodes")["data"]["result"]["result"]
        return sum(each["state"] == "ALIVE" for each in nodes)

    def alive(self) -> list[str]:
        """Return the class names of all live actors."""
        actors = self._ask("/api/v0/actors")["data"]["result"]["result"]
        return [each["class_name"] for each in actors if each["state"] != "DEAD"]

    def _ask(self, path: str) -> Any:
        with urllib.request.urlopen(self.address + path, timeout=TIMEOUT_S) as answer:  # noqa: S310
            return json.load(answer)

    def wait_until_nobody_is_alive(self) -> None:
        deadline_s = time.monotonic() + TIMEOUT_S
        while alive := self.alive():
            assert time.monotonic() < deadline_s, alive
            time.sleep(0.1)


@contextmanager
def head(token: str = "") -> Iterator[Head]:
    """Start a cluster. At the end, stop only its processes.

    If `token` is given, the cluster requires it, and has no dashboard.
    """
    gcs, dashboard, client, agent, metrics = free_ports(5)
    # Ray's sockets need a short path.
    with tempfile.TemporaryDirectory(
        prefix="px-", dir="/tmp", ignore_cleanup_errors=True
    ) as folder:
        ports = (
            f"--port={gcs}",
            f"--dashboard-port={dashboard}",
            f"--ray-client-server-port={client}",
            f"--dashboard-agent-listen-port={agent}",
            f"--metrics-export-port={metrics}",
            f"--include-dashboard={not token}",
        )
        with _started("--head", f"--temp-dir={folder}/ray", *ports, token=token) as process:
            address = f"http://127.0.0.1:{dashboard}"
            started = Head(
                address=address,
                folder=Path(folder),
                gcs=f"127.0.0.1:{gcs}",
                client=f"ray://127.0.0.1:{client}",
                metrics=f"http://127.0.0.1:{metrics}/metrics",
                process=psutil.Process(process.pid),
            )
            if token:
                _wait_until(lambda: _listens(client), process)
            else:
                _wait_until(lambda: _answers(address), process)
                _wait_until(lambda: started.nodes() > 0, process)
            yield started


@contextmanager
def further_node(head: Head) -> Iterator[None]:
    """Start one more node of the cluster on this machine.

    Start nodes one at a time, because otherwise their ports may collide.
    """
    agent, metrics = free_ports(2)
    ports = (f"--dashboard-agent-listen-port={agent}", f"--metrics-export-port={metrics}")
    before = head.nodes()
    with _started(f"--address={head.gcs}", *ports) as process:
        _wait_until(lambda: head.nodes() > before, process)
        yield


@contextmanager
def _started(*options: str, token: str = "") -> Iterator[subprocess.Popen[bytes]]:
    common = ("--block", "--node-ip-address=127.0.0.1", "--num-cpus=64")
    process = subprocess.Popen(
        [*ray_start.COMMAND, *common, *options],
        env=environment(token),
        stdout=subprocess.DEVNULL,
        start_new_session=True,
    )
    ray = psutil.Process(process.pid)
    with if_abandoned("/bin/sh", "-c", f"kill {process.pid}"):
        try:
            yield process
        finally:
            _end(ray)


def environment(token: str = "") -> dict[str, str]:
    """Return the environment variables of a shell with this project's active environment."""
    path = f"{BIN}{os.pathsep}{os.environ['PATH']}"
    auth = {"RAY_AUTH_MODE": "token", "RAY_AUTH_TOKEN": token}
    auth = auth if token else {"RAY_AUTH_MODE": "disabled"}
    inherited = dict(os.environ)
    inherited.pop("RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER", None)  # Set by this process's local Ray.
    return inherited | {"PATH": path, "PYTHONPATH": ""} | auth


def free_ports(count: int) -> list[int]:
    """Return free ports that no other program gets before Ray listens there.

    By default, Linux assigns ports from 32768 on, and Ray gives its workers those below 20000.
    """
    found: list[int] = []
    with ExitStack() as sockets:
        while len(found) < count:
            port = random.randrange(20_000, 32_768)
            with suppress(OSError):  # It is taken.
                sockets.enter_context(socket.socket()).bind(("127.0.0.1", port))
                found.append(port)
    return found


def _answers(address: str) -> bool:
    with suppress(OSError):
        urllib.request.urlopen(f"{address}/api/authentication_mode", timeout=1).close()  # noqa: S310
        return True
    return False


def _listens(port: int) -> bool:
    with suppress(OSError):
        socket.create_connection(("127.0.0.1", port), timeout=1).close()
        return True
    return False


def _wait_until(is_so: Callable[[], bool], ray: subprocess.Popen[bytes]) -> None:
    deadline_s = time.monotonic() + TIMEOUT_S
    while not is_so():
        assert ray.poll() is None, "Ray has ended"
        assert time.monotonic() < deadline_s, "Ray does not answer"
        time.sleep(0.1)


def _end(ray: psutil.Process) -> None:
    if not ray.is_running():  # It has already ended.
        return
    family = [ray, *ray.children(recursive=True)]
    ray.terminate()
    _, left = psutil.wait_procs(family, TIMEOUT_S)
    for each in left:
        each.kill()
    psutil.wait_procs(left, TIMEOUT_S)
