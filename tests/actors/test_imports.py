"""Actors import everything before a run: an import blocks their event loop for 40 ms or more."""

import subprocess
import sys

import pytest

FAILOVER = """
import sys
import actors.cluster.node_actors
import numpy as np
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Requests
from actors.protocols.registry import PROTOCOLS
from actors.protocols.request_batch import U32, ByteStringArray, RequestBatch
from actors.protocols.types import NodeId
from actors.services.registry import SERVICES

config = WorkloadConfig(clients=2)
service = SERVICES.find(config.service).service()
follower = PROTOCOLS.find(config.protocol).replica(1, config, service, ())
commands = ByteStringArray.from_bytes_list([b"a", b"b"])
requests = RequestBatch(np.arange(2, dtype=U32), np.ones(2, U32), commands)
(frame,) = requests.encode_chunks(0)
before = {*sys.modules}
follower.start(0.0)
follower.on_message(NodeId("client_actor", 0), Requests(frame), 1.0)
follower.on_disconnect(NodeId("replica", 0), 1.0)
follower.on_timer("suspect", 2.0)
while follower.drain():
    pass
print(*sorted({*sys.modules} - before))
"""


@pytest.mark.system
def test_a_follower_imports_nothing_when_its_leader_fails() -> None:
    command = [sys.executable, "-c", FAILOVER]
    ran = subprocess.run(command, check=False, capture_output=True, text=True)
    assert (ran.stdout.strip(), ran.stderr) == ("", "")
