"""The process of a host, its traffic, and what is left of it."""

import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

from actors import operating_system
from actors.cluster.external_systems.host_node import SocketTraffic
from actors.cluster.external_systems.process import HostProcess
from actors.systems.system import SPARE_PORTS
from tests.support.polling import wait_until
from tests.support.ray_head import free_ports

OWNER = """
import sys
from actors.cluster.external_systems.process import HostProcess
process = HostProcess(0, "127.0.0.1", clean_up=sys.argv[1])
process.start(["sh", "-c", "sleep 600 & wait"])
while len(process.members) < 2:
    process.find_descendants()
print(process.host.folder, *(each.pid for each in process.members), flush=True)
sys.stdin.read()
"""

ECHO = """
import socket, sys
connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
while connection.recv(1):
    connection.sendall(bytes(100_000))
"""


@pytest.fixture
def process() -> Iterator[HostProcess]:
    created = HostProcess(0, "127.0.0.1")
    yield created
    created.remove()
    assert not created.host.folder.exists()


def test_a_host_takes_only_ports_that_its_node_allows(monkeypatch: pytest.MonkeyPatch) -> None:
    (first,) = free_ports(1)
    monkeypatch.setenv("PAXOSCOPE_PORTS", f"{first}-{first + 19}")
    process = HostProcess(0, "127.0.0.1")
    process.remove()
    assert first <= process.host.peer_port < process.host.client_port + SPARE_PORTS <= first + 19
    monkeypatch.setenv("PAXOSCOPE_PORTS", f"{first}-{first + 1}")
    with pytest.raises(OSError, match="PAXOSCOPE_PORTS"):
        HostProcess(0, "127.0.0.1")


def test_nothing_is_left_if_the_owner_is_killed_while_the_host_is_paused(tmp_path: Path) -> None:
    (cut := tmp_path / "cut").touch()
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", OWNER, f"rm {cut}"], text=True, **pipes) as owner:
        folder, *ids = owner.stdout.readline().split()
        members = [psutil.Process(int(each)) for each in ids]
        members[0].send_signal(signal.SIGSTOP)
        owner.kill()
    wait_until(lambda: not Path(folder).exists())
    wait_until(lambda: all(map(has_ended, members)))
    assert not cut.exists()


def has_ended(process: psutil.Process) -> bool:
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def test_a_restart_finds_the_files_of_the_former_process(process: HostProcess) -> None:
    for _ in range(2):
        process.start(["sh", "-c", "echo x >> starts; wc -l < starts; exit 3"])
        wait_until(process.exit_reason)
        assert "3" in process.exit_reason()
        process.kill()
    assert process.end_of_log().endswith(" 2")


@pytest.mark.skipif(not operating_system.is_linux(), reason="only Linux counts by socket")
def test_the_traffic_of_a_process_counts_only_its_own_sockets(process: HostProcess) -> None:
    traffic = SocketTraffic(process)
    with socket.create_server(("127.0.0.1", 0)) as server:
        process.start([sys.executable, "-c", ECHO, str(server.getsockname()[1])])
        with server.accept()[0] as connection:
            assert traffic.counts() == {"network_bytes_out": 0, "network_bytes_in": 0}
            connection.sendall(b"x")
            connection.recv(100_000, socket.MSG_WAITALL)
            wait_until(lambda: traffic.counts()["network_bytes_out"] >= 100_000)
            counts = traffic.counts()
    assert 0 < counts["network_bytes_in"] < 2000
    assert counts["network_bytes_out"] < 102_000
