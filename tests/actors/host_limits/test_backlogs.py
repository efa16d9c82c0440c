"""Tests of `Backlogs` in virtual time. The uplink needs 1 µs per byte."""

import pytest

from actors.host_limits.actor_limits import ActorLimits
from actors.host_limits.backlogs import SOCKET_BUFFER_BYTES
from actors.host_limits.resource_budget import CHUNK_BYTES, HostResources
from actors.protocols.config import Config
from actors.protocols.types import NodeId
from actors.transport.framing import FRAME_BYTES_MIN
from tests.support.virtual_clock import VirtualClock

PAUSED, OTHER = NodeId("replica", 1), NodeId("replica", 2)
FRAME_BYTES = SOCKET_BUFFER_BYTES // 8


class Sender:
    """Numbers its frames, and records when each has left."""

    def __init__(self, **settings: float) -> None:
        config = Config(**{"egress_mbit_s": 8.0, **settings})
        self.clock = VirtualClock()
        self.limits = ActorLimits(config, HostResources(config), None, self.clock)
        self.backlogs = self.limits.backlogs
        self.left_at: dict[NodeId, dict[int, float]] = {PAUSED: {}, OTHER: {}}
        self._frames = 0
        self.backlogs.pause(PAUSED)

    def send(self, to: NodeId, frames: int = 1) -> list[bool]:
        return [self._send_frame(to) for _ in range(frames)]

    def _send_frame(self, to: NodeId) -> bool:
        number = self._frames
        self._frames += 1

        def on_left(_: slice, left_at: float) -> None:
            self.left_at[to][number] = left_at

        now, sizes = self.clock.now(), [FRAME_BYTES - FRAME_BYTES_MIN]
        if not self.backlogs.applies_to(to, is_urgent=False):
            (chunk,) = self.limits.send(now, to, sizes)
            on_left(chunk.part, chunk.at)
        elif self.backlogs.is_full(to):
            return False
        else:
            self.limits.send_through_backlog(now, to, sizes, (), on_left)
        return True

    def run(self, seconds: float) -> None:
        self.clock.run(self.clock.now() + seconds)

    def keep_sending(self, to: NodeId, window: int) -> None:
        """Send a further frame whenever one has left."""

        def send_next() -> None:
            self.send(to)
            self.clock.call_at(max(self.left_at[to].values()), send_next)

        for _ in range(window):
            send_next()


def test_a_sender_stops_at_the_socket_buffer_of_a_paused_peer() -> None:
    sender = Sender()
    sender.send(PAUSED, 20)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) == 8
    assert sender.backlogs.size == 12 * FRAME_BYTES


def test_heartbeats_wait_only_behind_the_backlog_of_a_pause() -> None:
    sender = Sender()
    sender.send(PAUSED, 20)
    sender.backlogs.resume(PAUSED)
    assert sender.backlogs.applies_to(PAUSED, is_urgent=True)
    sender.run(10.0)
    sender.send(PAUSED, 20)
    assert sender.backlogs.size
    assert not sender.backlogs.applies_to(PAUSED, is_urgent=True)


def test_a_backlog_leaves_in_order_at_the_full_rate_of_an_idle_uplink() -> None:
    sender = Sender()
    sender.send(PAUSED, 20)
    sender.run(1.0)
    sender.backlogs.resume(PAUSED)
    sender.send(PAUSED)
    sender.run(1.0)
    assert list(sender.left_at[PAUSED]) == list(range(21))
    assert sender.left_at[PAUSED][20] - 1 == pytest.approx(13 * FRAME_BYTES * 1e-6, rel=0.01)
    assert sender.backlogs.size == 0


@pytest.mark.parametrize("window", [1, 4, 16])
def test_a_backlog_and_a_busy_connection_get_equal_shares_of_the_uplink(window: int) -> None:
    sender = Sender()
    sender.send(PAUSED, 1000)
    sender.run(1.0)
    sender.backlogs.resume(PAUSED)
    sender.keep_sending(OTHER, window)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) - 8 == pytest.approx(len(sender.left_at[OTHER]), rel=0.1)


def test_a_backlog_takes_the_uplink_that_a_saturated_cpu_leaves_and_no_more_cpu() -> None:
    """A frame takes the CPU for 0.1 s, and the uplink for a sixth of that."""
    sender = Sender(cpu_us_per_message=100_000.0)
    sender.send(PAUSED, 200)
    sender.run(30.0)
    sender.backlogs.resume(PAUSED)
    sender.keep_sending(OTHER, 2)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) == 200
    assert sender.limits.cpu_s == pytest.approx(0.1 * (200 + len(sender.left_at[OTHER])))


def test_a_peer_that_has_caught_up_keeps_up_with_the_others() -> None:
    sender = Sender()
    sender.backlogs.resume(PAUSED)
    for _ in range(100):
        sender.send(PAUSED)
        sender.send(OTHER)
    assert sender.backlogs.size <= FRAME_BYTES


def test_a_frame_for_another_host_waits_for_one_piece_of_a_backlog() -> None:
    sender = Sender()
    sender.backlogs.resume(PAUSED)
    sender.send(PAUSED, 100)
    sender.run(0.5)
    sender.send(OTHER)
    assert sender.left_at[OTHER][100] - 0.5 <= (CHUNK_BYTES + FRAME_BYTES) * 1e-6


def test_a_second_pause_stops_a_backlog_that_is_leaving() -> None:
    sender = Sender()
    sender.send(PAUSED, 100)
    sender.run(1.0)
    sender.backlogs.resume(PAUSED)
    sender.backlogs.pause(PAUSED)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) == 2 * 8
    sender.backlogs.resume(PAUSED)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) == 100


def test_a_full_backlog_drops_only_frames_for_its_own_peer() -> None:
    sender = Sender(queue_bytes_max=FRAME_BYTES)
    for _ in range(8):
        sender.send(PAUSED)
        sender.run(1.0)
    assert sender.send(PAUSED, 3) == [True, True, False]
    assert sender.send(OTHER) == [True]


def test_a_backlog_is_lost_with_its_connection() -> None:
    sender = Sender()
    sender.send(PAUSED, 20)
    sender.run(1.0)
    sender.backlogs.resume(PAUSED)
    sender.backlogs.discard(PAUSED)
    sender.run(10.0)
    assert len(sender.left_at[PAUSED]) == 8
    assert sender.backlogs.size == 0


def test_a_host_without_a_limited_uplink_has_no_backlog() -> None:
    sender = Sender(egress_mbit_s=0.0)
    sender.send(PAUSED, 20)
    assert len(sender.left_at[PAUSED]) == 20
