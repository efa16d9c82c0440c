"""A delayed link packs its frames, but writes them exactly as a plain `DelayQueue` would."""

import random
from functools import partial

from actors.transport.clock import DelayQueue
from actors.transport.delayed_link import DelayedLink
from actors.transport.framing import Frames, frames
from tests.support.virtual_clock import VirtualClock

FRAME_BYTES_MAX = 1 << 20


def test_each_send_is_written_whole_and_at_its_own_time() -> None:
    clock, rng = VirtualClock(), random.Random(0)
    written: list[object] = []
    expected: list[object] = []

    def write(log: list[object], packed: Frames) -> None:
        log.append((clock.now(), packed.count, packed.size_bytes, b"".join(packed.chunks)))

    link, plain = DelayedLink(clock, partial(write, written)), DelayQueue(clock)
    shapes = [*[[1], [20], [20, 300]] * 20, [], [5000], [9000], [1] * 255, [1] * 256]
    for _ in range(3000):
        clock.run(clock.now() + rng.expovariate(1e4) + (rng.random() < 0.005))
        encoded = [rng.randbytes(size) for size in rng.choice(shapes)]
        packed = frames(encoded, FRAME_BYTES_MAX, apart=rng.random() < 0.5)
        due_at = clock.now() + 0.02 + rng.expovariate(1e4)  # Jitter may reverse due times.
        link.put(due_at, packed)
        plain.put(due_at, packed.size_bytes, partial(write, expected, packed))
        assert link.size_bytes == plain.bytes
    assert link.size_bytes > 0
    link.flush()
    plain.flush()
    assert written == expected
    assert link.size_bytes == 0


def test_large_messages_are_not_copied() -> None:
    written: list[Frames] = []
    link, message = DelayedLink(VirtualClock(), written.append), bytes(100_000)
    for _ in range(2):
        link.put(1.0, frames([message], FRAME_BYTES_MAX))
    link.flush()
    assert [packed.chunks[-1] is message for packed in written] == [True, True]
