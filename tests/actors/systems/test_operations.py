import numpy as np
import pytest

from actors.protocols.config import WorkloadConfig, Writes
from actors.protocols.execution.service import REPLY_PREFIX_BYTES
from actors.protocols.request_batch import U32
from actors.services.kv import SERVICE
from tests.support.external_systems import KV_MIXES, first_operations, replies_of_a_dictionary


@pytest.mark.parametrize("writes", [*KV_MIXES, "update", "read_and_update"])
def test_a_store_that_performs_operations_replies_as_the_service_does(writes: Writes) -> None:
    config = WorkloadConfig(service="kv", clients=1, kv_keys=3, kv_writes=writes)
    sequences = np.arange(1, 501, dtype=U32)
    commands = SERVICE.workload(config).commands(np.zeros_like(sequences), sequences)
    expected = [each[:REPLY_PREFIX_BYTES] for each in SERVICE.service().execute(commands).values()]
    assert replies_of_a_dictionary(first_operations(config, 500)) == expected


def test_a_scan_covers_at_most_100_adjacent_keys() -> None:
    config = WorkloadConfig(service="kv", kv_keys=1000, kv_reads="scan", kv_get_fraction=1)
    keys = [number.to_bytes(4) for number in range(1000)]
    scans = first_operations(config, 200)
    sizes = {sum(scan.key <= key < scan.end for key in keys) for scan in scans}
    assert 1 <= min(sizes) < 90 < max(sizes) <= 100


def test_a_request_of_the_null_service_is_a_put_of_its_bytes() -> None:
    (operation,) = first_operations(WorkloadConfig(request_bytes=7), 1)
    assert (operation.kind, operation.value) == ("put", bytes(7))
