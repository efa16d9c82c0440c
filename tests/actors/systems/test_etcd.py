"""The file of etcd against one real server."""

import asyncio
import shutil
import socket
import time
from contextlib import nullcontext, suppress
from pathlib import Path

import pytest

from actors.cluster.external_systems.process import HostProcess
from actors.protocols.config import WorkloadConfig
from actors.systems import etcd
from actors.systems.operations import kv_reply
from actors.systems.system import Deployment, Host, Operation, Refused
from tests.support.external_systems import (
    KV_MIXES,
    first_operations,
    needs_etcd,
    replies_of_a_dictionary,
)
from tests.support.on_ray import TIMEOUT_S, in_event_loop


def test_members_get_no_proxy_and_compact_their_revisions(monkeypatch: pytest.MonkeyPatch) -> None:
    proxies = "http_proxy", "HTTP_PROXY", "https_proxy", "ALL_PROXY"
    for name in proxies:
        monkeypatch.setenv(name, "http://127.0.0.1:9")
    host = Host(0, "127.0.0.1", 1, 2, Path())
    command = etcd.command(Deployment([host], WorkloadConfig(), etcd.Options()), host)
    assert {f"-u{name}" for name in proxies} <= {*command[: command.index("etcd")]}
    assert "--auto-compaction-mode=periodic" in command


@pytest.mark.parametrize(
    ("printed", "is_known"),
    [("etcd Version: 3.3.25", False), ("etcd Version: 3.4.9", False), ("hello", False),
     ("etcd Version: 3.4.10", True), ("etcd Version: 3.6.0-rc.1", True)],
)  # fmt: skip
def test_a_version_without_our_flags_is_refused(
    printed: str, is_known: bool, tmp_path: Path
) -> None:
    (program := tmp_path / "etcd").write_text(f"#!/bin/sh\necho {printed}\n")
    program.chmod(0o755)
    with nullcontext() if is_known else pytest.raises(ValueError, match="etcd"):
        assert etcd.version(etcd.Options(str(program))) == printed.rsplit(maxsplit=1)[-1]


def test_the_election_timeout_must_be_from_five_heartbeats_to_50_s() -> None:
    configs = (
        WorkloadConfig(heartbeat_interval_ms=100, suspect_timeout_ms=each)
        for each in (499, 500, 50_000, 50_001)
    )
    assert [bool(etcd.refusal(each)) for each in configs] == [True, False, False, True]


async def connect_to_leader(deployment: Deployment, host: Host) -> etcd.Client:
    term = None
    async with asyncio.timeout(TIMEOUT_S):
        while term is None:
            await asyncio.sleep(0.05)  # A server sends no event when it is up.
            with suppress(ConnectionError):
                term = await etcd.leads(deployment, host)
    return await etcd.connect(deployment, host)


@pytest.mark.system
@needs_etcd
@pytest.mark.skipif(not shutil.which("strace"), reason="needs strace")
@in_event_loop
async def test_a_put_waits_for_the_delayed_sync() -> None:
    process = HostProcess(0, "127.0.0.1")
    config = WorkloadConfig(crash_model="full", heartbeat_interval_ms=10, suspect_timeout_ms=100)
    deployment = Deployment([process.host], config, etcd.Options(sync_delay_ms=50))
    try:
        process.start(etcd.command(deployment, process.host))
        client = await connect_to_leader(deployment, process.host)
        began_s = time.monotonic()
        for _ in range(5):
            await client.perform(Operation("put", b"key", b"value"))
        # A lone member of etcd 3.4 may answer a put before its sync, but not the next one.
        assert time.monotonic() - began_s >= 4 * 0.05
    finally:
        process.remove()


@pytest.mark.system
@needs_etcd
@in_event_loop
async def test_etcd_replies_as_a_dictionary_does(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ETCD_CONFIG_FILE", "missing.yml")  # It belongs to another server.
    process = HostProcess(0, "127.0.0.1")
    host = process.host
    config = WorkloadConfig(heartbeat_interval_ms=10, suspect_timeout_ms=100)
    deployment = Deployment([host], config, etcd.Options())
    mixes = [
        WorkloadConfig(service="kv", kv_keys=3, kv_writes=writes, request_bytes=size)
        for writes in KV_MIXES
        for size in (0, 200)
    ]
    operations = [each for mix in mixes for each in first_operations(mix, 100)]
    operations.append(Operation("scan", bytes(4), end=b"\xff"))
    try:
        with pytest.raises(ConnectionError):
            await etcd.connect(deployment, host)
        process.start(etcd.command(deployment, host))
        client = await connect_to_leader(deployment, host)
        replies = [kv_reply(each, await client.perform(each)) for each in operations]
        with pytest.raises(Refused):
            await client.perform(Operation("put", b"large", bytes(1_700_000)))
    finally:
        process.remove()
    assert replies == replies_of_a_dictionary(operations)


@pytest.mark.system
@needs_etcd
@in_event_loop
async def test_etcd_serves_clients_over_ipv6() -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    process = HostProcess(0, "::1")
    config = WorkloadConfig(heartbeat_interval_ms=10, suspect_timeout_ms=100)
    deployment = Deployment([process.host], config, etcd.Options())
    try:
        process.start(etcd.command(deployment, process.host))
        client = await connect_to_leader(deployment, process.host)
        await client.perform(Operation("put", b"key", b"value"))
        assert await client.perform(Operation("get", b"key")) == b"value"
    finally:
        process.remove()
