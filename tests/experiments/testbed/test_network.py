"""Networks of hosts on one machine: links, limits, isolation and removal."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from experiments.errors import InputError, RunFailed
from experiments.testbed import cgroups
from experiments.testbed import network as network_module
from experiments.testbed.network import CLOCK_STEP_S, Limits, Network, list_networks
from tests.experiments.testbed import (
    TIMEOUT_S,
    all_processes,
    assert_no_network_is_left,
    output,
    set_link,
    traffic_bytes,
)

pytestmark = pytest.mark.testbed

SLOW = Limits(rate_mbit_s=20.0, cores=0.2)
SENT_BYTES = 2_000_000

ADDRESSES = {"a": "198.18.0.1", "b": "198.18.0.2"}
"""Addresses of the two hosts of a network. Host a has no limits, host b is slow."""

SERVE = """
import socket, sys
server = socket.create_server(("", 9))
print("ready", flush=True)
connection, (peer, _) = server.accept()
received = 0
while part := connection.recv(1 << 16):
    received += len(part)
print(peer, received)
"""

SEND = f"""
import socket, sys, time
with socket.create_connection((sys.argv[1], 9), {TIMEOUT_S}) as connection:
    began_s = time.monotonic()
    connection.sendall(bytes({SENT_BYTES}))
    connection.shutdown(socket.SHUT_WR)
    connection.recv(1)
    print(time.monotonic() - began_s)
"""

STALL = """
import socket, time
server = socket.create_server(("", 9))
print("ready", flush=True)
time.sleep(1000)
"""

QUEUED = """
import socket, sys, time
from actors.operating_system import bytes_waiting_for_network
with socket.create_connection((sys.argv[1], 9)) as connection:
    connection.setblocking(False)
    waited, until_s = [], time.monotonic() + 1
    while time.monotonic() < until_s:
        try:
            connection.send(bytes(1 << 16))
        except BlockingIOError:
            waited.append(any(bytes_waiting_for_network(connection.getsockname()[0])))
            time.sleep(0.01)
print(sum(waited) / len(waited))
"""

CONNECT = "import socket, sys; socket.create_connection((sys.argv[1], 9), float(sys.argv[2]))"

SPIN = """
import time
began_s = time.monotonic()
while time.monotonic() < began_s + 1:
    pass
print(time.process_time())
"""


@pytest.fixture
def network(possible: None) -> Iterator[Network]:
    with _made("one") as made:
        yield made


@contextmanager
def _made(name: str) -> Iterator[Network]:
    """Create a network of two hosts, and check at the end that it is gone."""
    network = Network(f"paxoscope-test-{os.getpid()}-{name}")
    try:
        network.add_switch()
        network.add_host("a", f"{ADDRESSES['a']}/24", Limits())
        network.add_host("b", f"{ADDRESSES['b']}/24", SLOW)
        yield network
    finally:
        processes = all_processes(network)
        network.remove()
    assert_no_network_is_left(network, processes)


def _start(network: Network, host: str, program: str, *arguments: str) -> subprocess.Popen[str]:
    python = [sys.executable, "-c", program, *arguments]
    return subprocess.Popen(network.command(host, python), stdout=subprocess.PIPE, text=True)


def _run(network: Network, host: str, program: str, *arguments: str) -> str:
    printed, _ = _start(network, host, program, *arguments).communicate(timeout=TIMEOUT_S)
    return printed


def _wait_for_line(process: subprocess.Popen[str], line: str) -> None:
    assert process.stdout is not None
    assert process.stdout.readline() == f"{line}\n"


@pytest.mark.parametrize(("sender", "receiver"), ["ab", "ba"])
@pytest.mark.sampled(every=2)
def test_traffic_is_limited_in_both_directions(
    network: Network, sender: str, receiver: str
) -> None:
    """Only b is slow. Its interface delays what it sends, and the switch what it receives."""
    serving = _start(network, receiver, SERVE)
    _wait_for_line(serving, "ready")
    took_s = float(_run(network, sender, SEND, ADDRESSES[receiver]))
    printed, _ = serving.communicate(timeout=TIMEOUT_S)
    assert printed == f"{ADDRESSES[sender]} {SENT_BYTES}\n"
    at_least_s = (SENT_BYTES - network_module.BURST_BYTES_MIN) * 8 / (SLOW.rate_mbit_s * 1e6)
    assert took_s > at_least_s
    assert traffic_bytes(network, sender)[0] > SENT_BYTES
    assert traffic_bytes(network, receiver)[1] > SENT_BYTES


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(("sender", "receiver"), ["ab", "ba"])
def test_a_slow_host_counts_the_headers_of_every_packet(
    network: Network, sender: str, receiver: str
) -> None:
    """Its rate is charged for them: 1,448 bytes of a stream take 1,514 on the link."""
    serving = _start(network, receiver, SERVE)
    _wait_for_line(serving, "ready")
    _run(network, sender, SEND, ADDRESSES[receiver])
    serving.communicate(timeout=TIMEOUT_S)
    assert max(traffic_bytes(network, "b")) >= SENT_BYTES * 1514 / 1448


@pytest.mark.parametrize("rate_mbit_s", [0, 1000])
def test_a_fast_host_keeps_segmentation_offload(network: Network, rate_mbit_s: float) -> None:
    """Without it, a core moves less than 1,000 Mbit/s."""
    network.add_host("c", "198.18.0.3/24", Limits(rate_mbit_s))
    for namespace, device in (("c", "eth0"), ("switch", "c")):
        show = ("-json", "-details", "link", "show", "dev", device)
        (link,) = json.loads(output("ip", "-netns", f"{network.name}.{namespace}", *show))
        assert link["gso_max_segs"] > 1


def test_a_fast_host_can_reach_its_rate(network: Network) -> None:
    """Linux fills the bucket of an interface by timers, which are up to a millisecond late."""
    network.add_host("c", "198.18.0.3/24", Limits(rate_mbit_s=10_000))
    shown = output("tc", "-netns", f"{network.name}.c", "-json", "qdisc", "show", "dev", "eth0")
    (bucket,) = json.loads(shown)
    assert bucket["options"]["burst"] > 0.9e-3 * bucket["options"]["rate"]


def test_a_network_does_not_change_the_network_of_the_machine(possible: None) -> None:
    """The machine gets no route to a host, and no other address."""
    shows = [("ip", "-brief", "address"), ("ip", "route", "show", "table", "all")]
    before = [output(*show) for show in shows]
    with _made("apart"):
        assert [output(*show) for show in shows] == before


def test_a_host_is_unreachable_while_its_link_is_down(network: Network) -> None:
    serving = _start(network, "a", SERVE)
    _wait_for_line(serving, "ready")
    set_link(network, "a", "down")
    assert _start(network, "b", CONNECT, ADDRESSES["a"], "0.5").wait(TIMEOUT_S) != 0
    set_link(network, "a", "up")
    assert _start(network, "b", CONNECT, ADDRESSES["a"], str(TIMEOUT_S)).wait(TIMEOUT_S) == 0
    assert serving.communicate(timeout=TIMEOUT_S)[0] == f"{ADDRESSES['b']} 0\n"


def test_each_host_has_its_own_clock(network: Network) -> None:
    if not Path("/proc/self/ns/time").exists():
        pytest.skip("this Linux has no namespaces of time")
    show = "import time; print(time.monotonic())"
    first_s, second_s = (float(_run(network, host, show)) for host in ("a", "b"))
    assert CLOCK_STEP_S <= second_s - first_s < CLOCK_STEP_S + TIMEOUT_S


def test_a_host_cannot_use_more_cpu_than_its_cores(network: Network) -> None:
    if cgroups.cgroup_root() is None:
        pytest.skip("there are no control groups here that limit the CPU")
    assert float(_run(network, "b", SPIN)) < 2 * SLOW.cores


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("server", "is_slow_link"), [(SERVE, True), (STALL, False)], ids=["link", "reader"]
)
def test_data_waits_for_a_slow_link_and_not_for_a_slow_reader(
    network: Network, server: str, is_slow_link: bool
) -> None:
    serving = _start(network, "b", server)
    _wait_for_line(serving, "ready")
    waiting_share = float(_run(network, "a", QUEUED, ADDRESSES["b"]))
    network.kill("b")
    serving.communicate(timeout=TIMEOUT_S)
    assert (waiting_share > 0.5) == is_slow_link


def test_killing_a_host_ends_its_processes_and_no_others(
    network: Network,
) -> None:
    fork = "import os, time; os.fork() and print('ready', flush=True); time.sleep(1000)"
    there, elsewhere = _start(network, "b", fork), _start(network, "a", fork)
    _wait_for_line(there, "ready")
    _wait_for_line(elsewhere, "ready")
    network.kill("b")
    assert network.processes("b") == set()
    assert network.processes("a")
    assert there.wait(TIMEOUT_S) != 0
    assert elsewhere.poll() is None
    network.kill("a")
    elsewhere.wait(TIMEOUT_S)


def test_removing_a_network_does_not_affect_others(network: Network) -> None:
    sleep = "print('ready', flush=True); import time; time.sleep(1000)"
    with _made("two") as other:
        mine = _start(network, "a", sleep)
        _wait_for_line(mine, "ready")
        others = _start(other, "a", sleep)  # At the same address.
        _wait_for_line(others, "ready")
        assert {network.name, other.name} <= list_networks("paxoscope-test-")
    assert others.wait(TIMEOUT_S) != 0
    assert mine.poll() is None
    assert network.hosts() == ["a", "b"]
    network.kill("a")
    mine.wait(TIMEOUT_S)


def test_incomplete_networks_can_be_removed(possible: None) -> None:
    network = Network(f"paxoscope-test-{os.getpid()}-half")
    network.remove()
    network.add_switch()
    network.remove()
    assert_no_network_is_left(network)
    network.add_switch()
    with pytest.raises(RunFailed, match="ip -netns"):
        network.add_host("a", "no address", SLOW)
    assert network.name in list_networks("paxoscope-test-")
    network.remove()
    assert_no_network_is_left(network)


def test_a_process_that_cannot_be_killed_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network_module, "KILL_TIMEOUT_S", 0.0)
    with pytest.raises(RunFailed, match="cannot be killed"):
        network_module._wait_for_end([os.getpid()])


def test_missing_root_rights_are_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(InputError, match="needs root"):
        network_module.check_prerequisites()


def test_a_missing_tool_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(shutil, "which", lambda tool: None if tool == "tc" else f"/x/{tool}")
    with pytest.raises(InputError, match="needs tc: install iproute2"):
        network_module.check_prerequisites()


@pytest.mark.parametrize("limit", [0.05, 1e-9, 1e16, float("inf"), float("nan")])
def test_limits_that_linux_cannot_set_are_refused(limit: float) -> None:
    with pytest.raises(InputError, match=r"cores = \S+: must be from 0.1 to 1024, or 0"):
        network_module.check_prerequisites(Limits(cores=limit))
    with pytest.raises(InputError, match=r"rate_mbit_s = \S+: must be from 0.1 to 100000, or 0"):
        network_module.check_prerequisites(Limits(rate_mbit_s=limit))
