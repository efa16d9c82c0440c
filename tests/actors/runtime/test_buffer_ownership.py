"""What reaches a service never changes while the service holds it."""

import asyncio

import numpy as np
import pytest
import uvloop

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import ByteStringArray
from actors.services.null import NullService, NullWorkload
from tests.support.loopback import TIMEOUT_S, System


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "raft"])
@pytest.mark.parametrize("request_bytes", [100, 40_000])
def test_a_service_may_keep_every_array(protocol, request_bytes, monkeypatch):
    kept, execute = [], NullService.execute

    def keep(service, commands):
        kept.append((commands, commands.buffer.tobytes()))
        return execute(service, commands)

    def distinct_commands(_workload, clients, sequences):
        fills = (clients + 12 * sequences).astype(np.uint8)
        return ByteStringArray.from_matrix(fills[:, None].repeat(request_bytes, axis=1))

    async def load():
        config = WorkloadConfig(
            protocol=protocol, clients=12, request_bytes=request_bytes, batch_bytes_max=200_000
        )

        async def end_when_enough():
            while len(kept) < 100:
                await asyncio.sleep(0.005)
            await system.client_actors[0].end_load()

        async with System(config) as system:
            await system.run(TIMEOUT_S, end_when_enough())
            await system.settle(system.replicas)
            assert await system.verdict(system.replicas) == "ok"

    monkeypatch.setattr(NullService, "execute", keep)
    monkeypatch.setattr(NullWorkload, "commands", distinct_commands)
    uvloop.run(load())
    assert len(kept) >= 100
    for commands, content in kept:
        assert (type(commands), commands.buffer.tobytes()) == (ByteStringArray, content)
        assert (commands.matrix == commands.matrix[:, :1]).all()
