"""A replica tracks the batches of every origin, also of coordinators that have restarted."""

import pytest

from actors.protocols.config import Config
from actors.protocols.spaxos.stability import Stability
from actors.protocols.types import origin_of


@pytest.mark.parametrize("host", range(3))
def test_a_batch_of_a_restarted_coordinator_becomes_stable(host: int) -> None:
    stability = Stability(0, Config(replicas=3))
    origin = origin_of(host, 2, 3)
    stability.record_holders(origin, [0, 1, 1])
    assert stability.stable[origin] == 1
