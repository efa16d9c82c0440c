"""The file of etcd against one real server."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest

from actors.cluster.real_systems.process import HostProcess
from actors.protocols.config import WorkloadConfig
from actors.systems import etcd
from actors.systems.operations import kv_reply
from actors.systems.system import Deployment, Operation, Refused
from tests.support.on_ray import TIMEOUT_S, in_event_loop
from tests.support.real_systems import (
    KV_MIXES,
    first_operations,
    needs_etcd,
    replies_of_a_dictionary,
)


def test_the_file_has_at_most_150_lines() -> None:
    assert len(Path(etcd.__file__).read_text().splitlines()) <= 150


@needs_etcd
@pytest.mark.slow
@in_event_loop
async def test_etcd_replies_as_a_dictionary_does(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ETCD_CONFIG_FILE", "missing.yml")  # It is that of another server.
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
        term = None
        async with asyncio.timeout(TIMEOUT_S):
            while term is None:
                await asyncio.sleep(0.05)  # A server sends no event when it is up.
                with suppress(ConnectionError):
                    term = await etcd.leads(deployment, host)
        client = await etcd.connect(deployment, host)
        replies = [kv_reply(each, await client.perform(each)) for each in operations]
        with pytest.raises(Refused):
            await client.perform(Operation("put", b"large", bytes(1_700_000)))
    finally:
        process.remove()
    assert replies == replies_of_a_dictionary(operations)
