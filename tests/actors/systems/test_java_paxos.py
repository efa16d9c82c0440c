"""The authors' JPaxos and S-Paxos: against a mock replica, and against builds if there are any.

The builds are named by JPAXOS_HOME and SPAXOS_HOME. They listen on all interfaces during the test.
"""

import asyncio
import os
import struct
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest

from actors.cluster.external_systems.process import HostProcess
from actors.protocols.config import WorkloadConfig
from actors.systems import jpaxos_java, spaxos_java
from actors.systems.java_paxos import JavaPaxos, Options, class_file
from actors.systems.registry import refusal
from actors.systems.system import Deployment, Host, Operation

JPAXOS, SPAXOS = jpaxos_java.JPAXOS, spaxos_java.SPAXOS
both = pytest.mark.parametrize("java", [JPAXOS, SPAXOS], ids=["jpaxos", "spaxos"])

CLIENT = bytes.fromhex("0102030405060708")
PUT = Operation("put", b"ignored", b"abc")


@pytest.fixture(autouse=True)
def _no_builds(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the user's builds from all tests but those that run them."""
    if not request.node.get_closest_marker("slow"):
        monkeypatch.delenv(JPAXOS.variable, raising=False)
        monkeypatch.delenv(SPAXOS.variable, raising=False)


def _write_class(build: Path, name: str, content: bytes = b"") -> Path:
    path = class_file(build, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path


@pytest.fixture
def build_of_2012(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the build that JPAXOS_HOME names, which has classes of March 2012."""
    build = tmp_path / "build"
    for name in ("lsr.paxos.PaxosImpl", "lsr.paxos.test.EchoServer", "lsr.paxos.test.EchoService"):
        _write_class(build, name)
    monkeypatch.setenv(JPAXOS.variable, str(build))
    return build


def _reply(sequence: int, status: int = 0) -> bytes:
    return struct.pack(">ii8sii2s", status, 18, CLIENT, sequence, 2, b"ok")


def _talk(java: JavaPaxos, request_bytes: int, replies: list[bytes]) -> list[bytes]:
    """Perform a put for each reply of a mock replica; return what that has received."""
    received = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        received.append(await reader.readexactly(1))
        writer.write(CLIENT)
        for reply in replies:
            received.append(await reader.readexactly(request_bytes))
            writer.write(reply)
        writer.close()

    async def talk() -> None:
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            host = Host(0, "127.0.0.1", 0, server.sockets[0].getsockname()[1], Path())
            client = await java.connect(Deployment([host], WorkloadConfig(), Options()), host)
            try:
                for _ in replies:
                    await client.perform(PUT)
            finally:
                client.close()

    asyncio.run(talk())
    return received


@pytest.mark.parametrize(("java", "head"), [(JPAXOS, "00000000"), (SPAXOS, "00000000 00000013")])
def test_a_client_asks_for_an_id_and_numbers_its_requests(java: JavaPaxos, head: str) -> None:
    first, second = (
        bytes.fromhex(f"{head} 0102030405060708 0000000{sequence} 00000003 616263")
        for sequence in (1, 2)
    )
    assert _talk(java, len(first), [_reply(1), _reply(2)]) == [b"T", first, second]


@pytest.mark.parametrize("reply", [_reply(1, status=1), _reply(1, status=3), _reply(1)[:-1], b""])
def test_the_outcome_is_unknown_without_a_complete_ok(reply: bytes) -> None:
    with pytest.raises((OSError, EOFError)):
        _talk(JPAXOS, 23, [reply])


def test_the_reply_to_another_request_fails_the_run() -> None:
    with pytest.raises(ValueError, match="another request"):
        _talk(JPAXOS, 23, [_reply(2)])


def _deployment(folder: Path, ip: str, options: Options) -> Deployment:
    hosts = [Host(number, ip, 2000 + number, 3000 + number, folder) for number in range(3)]
    return Deployment(hosts, WorkloadConfig(window=7, ack_delay_ms=0), options)


@both
def test_a_replica_gets_all_hosts_and_the_settings_of_the_run(
    java: JavaPaxos, tmp_path: Path
) -> None:
    options = Options("/opt/build", "my.Service", "BatchSize=99,Network=NIO")
    deployment = _deployment(tmp_path, "192.0.2.1", options)
    command = java.command(deployment, deployment.hosts[2])
    assert command[-3:] == ["/opt/build/bin:/opt/build/lib/*", "my.Service", "2"]
    assert (tmp_path / java.newest.logging_file).is_file()
    lines = (tmp_path / "paxos.properties").read_text().splitlines()
    expected = {
        "process.0": "192.0.2.1:2000:3000",
        "process.2": "192.0.2.1:2002:3002",
        "WindowSize": "7",
        "replica.ClientBatchAckTimeout": "1",
        "BatchSize": "99",
        "Network": "NIO",
    }
    assert expected.items() <= dict(line.split("=") for line in lines).items()


@pytest.mark.parametrize("name", ["jpaxos_java", "spaxos_java"])
def test_on_one_machine_the_user_must_allow_it_to_listen_on_all_interfaces(name: str) -> None:
    assert "listen_on_all=true" in refusal(WorkloadConfig(protocol=name), is_local=True)
    assert not refusal(WorkloadConfig(protocol=name), is_local=False)
    allowed = WorkloadConfig(protocol=name, protocol_options="listen_on_all=true")
    assert not refusal(allowed, is_local=True)


def test_empty_requests_are_refused() -> None:
    config = WorkloadConfig(protocol="jpaxos_java", request_bytes=0)
    assert "request_bytes" in refusal(config, is_local=False)


@pytest.mark.parametrize(
    ("log", "view"),
    [
        ("INFO Preparing view: 1\n", None),
        ("INFO View prepared 1\nWARN other\nINFO View prepared 13\n", 13),
        ("INFO View prepared 1\nINFO View prepared 4", 1),  # It may become 40.
    ],
)
def test_a_replica_leads_in_the_last_view_that_it_has_prepared(
    log: str, view: int | None, tmp_path: Path
) -> None:
    deployment = _deployment(tmp_path, "127.0.0.1", Options())
    deployment.hosts[0].log.write_text(log)
    assert asyncio.run(JPAXOS.leads(deployment, deployment.hosts[0])) == view


@both
def test_the_version_changes_with_the_classes_of_the_build(
    java: JavaPaxos, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "java").write_text("#!/bin/sh\necho 'openjdk version \"17.0.1\" 2021' >&2\n")
    (tmp_path / "java").chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv(java.variable, str(tmp_path))
    main = _write_class(tmp_path, java.newest.main_class, b"1")
    first = java.version(Options())
    main.with_name("Other.class").write_bytes(b"2")
    assert first.endswith("17.0.1")
    assert java.version(Options()) != first


@pytest.mark.parametrize(
    ("build", "named"),
    [("", "SPAXOS_HOME"), ("here", "absolute"), ("/no/such", "EchoServer.class")],
)
def test_a_missing_build_is_named(build: str, named: str) -> None:
    with pytest.raises(ValueError, match=named):
        SPAXOS.version(Options(build))


@pytest.mark.usefixtures("build_of_2012")
def test_jpaxos_of_2012_starts_and_frames_requests_like_s_paxos(tmp_path: Path) -> None:
    deployment = _deployment(tmp_path, "127.0.0.1", Options())
    assert JPAXOS.command(deployment, deployment.hosts[0])[-2] == SPAXOS.newest.main_class
    assert (tmp_path / SPAXOS.newest.logging_file).is_file()
    assert _talk(JPAXOS, 27, [_reply(1)]) == _talk(SPAXOS, 27, [_reply(1)])


@pytest.mark.usefixtures("build_of_2012")
@pytest.mark.parametrize(
    ("log", "view"),
    [
        ("WARNING Preparing view: 1\n", None),
        ("WARNING Preparing view: 1\nWARNING other\nINFO Resuming batcher.\n", 1),
        ("WARNING Preparing view: 1\nWARNING Preparing view: 13\nINFO Resuming batcher.\n", 13),
        ("WARNING Preparing view: 1\nINFO Resuming batcher.\nWARNING Preparing view: 4\n", 1),
    ],
)
def test_jpaxos_of_2012_leads_in_the_view_for_which_its_batcher_resumed(
    log: str, view: int | None, tmp_path: Path
) -> None:
    deployment = _deployment(tmp_path, "127.0.0.1", Options())
    deployment.hosts[0].log.write_text(log)
    assert asyncio.run(JPAXOS.leads(deployment, deployment.hosts[0])) == view


def test_a_build_that_would_kill_its_leader_is_refused(build_of_2012: Path) -> None:
    _write_class(build_of_2012, "lsr.paxos.PaxosImpl", b"lsr/paxos/test/LeaderPromoter")
    with pytest.raises(ValueError, match=r"PaxosImpl\.java"):
        JPAXOS.version(Options())


async def _until(attempt: Callable[[], Awaitable[Any]]) -> Any:
    """Poll the real processes until an attempt has a result."""
    while True:
        with suppress(OSError, EOFError):
            if (result := await attempt()) is not None:
                return result
        await asyncio.sleep(0.1)


@both
@pytest.mark.system
def test_a_real_build_serves_requests_before_and_after_its_leader_crashes(java: JavaPaxos) -> None:
    if not os.getenv(java.variable):
        pytest.skip(f"{java.variable} names no build")
    processes = {number: HostProcess(number, "127.0.0.1") for number in range(3)}
    hosts = [process.host for process in processes.values()]
    deployment = Deployment(hosts, WorkloadConfig(), Options(listen_on_all=True))

    async def find_leader() -> Host | None:
        views = {host: await java.leads(deployment, host) or 0 for host in hosts}
        leader = max(views, key=views.__getitem__)
        return leader if views[leader] and processes[leader.number].members else None

    async def serve_and_crash() -> None:
        leader = await _until(find_leader)
        client = await _until(lambda: java.connect(deployment, leader))
        for size in (1, 20, 10_000):
            await client.perform(Operation("put", b"", bytes(size)))
        client.close()
        processes[leader.number].kill()

    with ExitStack() as stack:
        for process in processes.values():
            stack.callback(process.remove)
            process.start(java.command(deployment, process.host))
        for _ in range(2):
            asyncio.run(asyncio.wait_for(serve_and_crash(), 60))
