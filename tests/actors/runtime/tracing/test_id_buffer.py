"""An id buffer reads the ids of small and of large batches."""

import numpy as np
import pytest

from actors.protocols.log.consensus import NO_OP
from actors.protocols.request_batch import U32, ByteStringArray, RequestBatch
from actors.runtime.tracing.id_buffer import IdBuffer


@pytest.mark.parametrize("size", [3, 3001])
def test_ids_are_found_between_no_ops_and_payloads_of_odd_sizes(size: int) -> None:
    payloads = ByteStringArray.from_bytes_list([bytes(size), b"ab"])
    pair = RequestBatch(np.array([7, 9], U32), np.array([1, 70_000], U32), payloads)
    buffer = IdBuffer()
    buffer.extend([pair.encode(), NO_OP, b"not a batch", pair.slice(1, 2).encode_ids(), NO_OP])
    expected = [[2, 0, 0, 1, 0], [7, 9, 9], [1, 70_000, 70_000]]
    assert [column.tolist() for column in buffer.take()] == expected
