"""A modelled disk takes `disk_sync_ms` for each sync, and time for its bytes."""

import asyncio
from pathlib import Path

import pytest

from actors.protocols.messages import Accept
from actors.protocols.node import Send, Store
from actors.protocols.types import NodeId
from actors.runtime.group_commit import DiskModel, GroupCommit
from actors.runtime.journal import RecordFile
from experiments.model.capacity import capacity
from tests.support.simulated import measure, point

DURABLE = {"crash_model": "full", "network_delay_ms": 1, "warmup_s": 0.5, "duration_s": 1}


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["raft", "spaxos"])
def test_a_disk_writes_no_more_than_its_bandwidth(protocol: str) -> None:
    run = {**DURABLE, "protocol": protocol, "disk_mb_s": 10, "request_bytes": 10_000}
    run |= {"clients": 100, "window": 8}
    assert measure(**run)["throughput_rps"] == pytest.approx(1000, rel=0.05)
    computed = capacity(point(**run))
    assert (computed.throughput_rps, computed.bottleneck.cause) == (
        pytest.approx(1000, rel=0.01),
        "disk",
    )


def test_a_single_request_waits_for_the_leader_and_a_follower_to_sync_at_the_same_time() -> None:
    found = measure(**DURABLE, protocol="raft", clients=1, disk_sync_ms=5)
    assert found["latency_ms_mean"] == pytest.approx(4 * 1 + 5)


def test_only_the_batches_of_one_window_can_share_a_sync() -> None:
    run = {**DURABLE, "protocol": "multipaxos", "disk_sync_ms": 5, "window": 4}
    assert capacity(point(**run)).throughput_rps == pytest.approx(4 / 0.005)


def test_a_disk_does_not_limit_replicas_that_store_nothing() -> None:
    assert capacity(
        point(network_delay_ms=1, disk="ssd", crash_model="crash_stop")
    ).throughput_rps == float("inf")


def test_a_setting_overrides_its_profile() -> None:
    config = point(network_delay_ms=1, disk="cloud-volume", disk_mb_s=250)
    assert (config.disk_sync_ms, config.disk_mb_s) == (2, 250)


def test_on_a_real_machine_messages_wait_for_the_modelled_sync(tmp_path: Path) -> None:
    async def test() -> None:
        loop, sizes = asyncio.get_running_loop(), []
        synced, released = loop.create_future(), loop.create_future()
        journal, vote = RecordFile(tmp_path), Send((NodeId("replica", 1),), Accept(0, 0))
        commit = GroupCommit(
            journal,
            released.set_result,
            released.set_exception,
            DiskModel(lambda size: sizes.append(size) or synced, bytes_max=3),
        )
        assert commit.process([Store(b"vote"), vote, Store(b"later", lazy=True)]) == []
        commit._thread.shutdown()  # Waits for the write.
        assert (sizes, list(RecordFile(tmp_path).records)) == ([4], [b"vote"])
        assert not released.done()
        synced.set_result(None)
        assert await released == [vote]

    asyncio.run(test())
