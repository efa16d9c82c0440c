from hypothesis import given
from hypothesis import strategies as st

from actors.transport.framing import frames
from actors.transport.send_queue import WRITE_BYTES, SendQueue

FRAME_BYTES_MAX = 1 << 20


@given(st.lists(st.none() | st.sampled_from([1, 30, 8000, 9000, 300_000]), max_size=60))
def test_bytes_leave_in_order_and_never_change_once_taken(steps: list[int | None]) -> None:
    """Each step puts a message of a size, or takes a write."""
    queue, sent, taken = SendQueue(), [], []
    for number, size in enumerate(steps):
        if size is None:
            taken += map(memoryview, queue.take())  # A viewed block raises if it grows.
        else:
            packed = frames([bytes([number]) * size], FRAME_BYTES_MAX)
            queue.put(packed)
            sent += packed.chunks
        assert queue.size_bytes == sum(map(len, sent)) - sum(map(len, taken))
    while queue.size_bytes:
        taken += queue.take()
    assert b"".join(taken) == b"".join(sent)


def test_a_large_message_is_shared_and_not_copied() -> None:
    queue, message = SendQueue(), bytes(100_000)
    queue.put(frames([message], FRAME_BYTES_MAX))
    assert queue.take()[-1] is message


def test_a_long_queue_leaves_in_short_writes() -> None:
    queue, packed = SendQueue(), frames([bytes(1000)], FRAME_BYTES_MAX)
    while queue.size_bytes < 10 * WRITE_BYTES:
        queue.put(packed)
    assert WRITE_BYTES <= sum(map(len, queue.take())) < WRITE_BYTES + packed.size_bytes
