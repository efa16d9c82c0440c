import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.clients.arrivals import PREFETCH, ClosedLoop, OpenLoop, OpenLoopAfterLoading
from actors.protocols.request_batch import U32, U32s

TICK_S = 0.000_05


def clients(*ids: int) -> U32s:
    return np.array(ids, U32)


def open_loop(rate_rps: float = 1000.0, seed: int = 1) -> OpenLoop:
    return OpenLoop(rate_rps, np.random.default_rng(seed), TICK_S)


# --- Closed loop ----------------------------------------------------------------------------------


def test_closed_loop_clients_send_when_they_are_free() -> None:
    loop = ClosedLoop()
    loop.start(clients(0, 1, 2), 5.0)
    due = loop.take_ready(5.0)
    assert due.clients.tolist() == [0, 1, 2]
    assert due.since == 5.0
    assert not len(loop.take_ready(6.0).clients)
    loop.release(clients(1))
    assert loop.take_ready(7.0).clients.tolist() == [1]
    assert loop.next_arrival_at == float("inf")


# --- Open loop ------------------------------------------------------------------------------------


def test_requests_arrive_as_a_poisson_process_of_the_given_rate() -> None:
    loop = open_loop(rate_rps=1000.0)
    loop.start(np.arange(100_000, dtype=U32), 0.0)
    since = loop.take_ready(50.0).since
    gaps = np.diff(since)
    assert len(since) == pytest.approx(50_000, rel=0.02)
    assert gaps.mean() == pytest.approx(1e-3, rel=0.02)
    assert gaps.std() == pytest.approx(gaps.mean(), rel=0.03), "as an exponential distribution has"


def test_late_polls_do_not_change_arrival_times() -> None:
    early, late = open_loop(), open_loop()
    for loop in (early, late):
        loop.start(np.arange(100, dtype=U32), 0.0)
    often = np.concatenate([early.take_ready(now).since for now in np.arange(0.001, 0.0501, 0.001)])
    assert late.take_ready(0.05).since.tolist() == often.tolist()


def test_requests_wait_for_a_free_client_and_keep_their_arrival_time() -> None:
    loop = open_loop()
    loop.start(clients(7), 0.0)
    first = loop.take_ready(0.1)
    assert first.clients.tolist() == [7]
    waiting = loop.queued_requests
    assert waiting > 10
    assert not len(loop.take_ready(0.1).clients)
    loop.release(clients(7))
    second = loop.take_ready(0.1)
    assert second.clients.tolist() == [7]
    assert first.since[0] < second.since[0] <= 0.1
    assert loop.queued_requests == waiting - 1


def test_free_clients_take_turns_in_the_order_of_their_ids() -> None:
    loop = open_loop(rate_rps=100.0)
    loop.start(clients(0, 1, 2, 3), 0.0)
    sent = [loop.take_ready(loop.next_arrival_at).clients.item() for _ in range(3)]
    loop.release(clients(2, 0))
    loop.release(clients(1))
    sent += loop.take_ready(1.0).clients.tolist()
    assert sent == [0, 1, 2, 3, 0, 1, 2]


def test_the_next_poll_is_at_the_next_arrival_but_not_immediately() -> None:
    loop = open_loop(rate_rps=1e6)
    loop.start(clients(0), 0.0)
    loop.take_ready(0.01)
    assert loop.next_arrival_at == pytest.approx(0.01 + TICK_S)
    slow = open_loop(rate_rps=1.0)
    slow.start(clients(0), 0.0)
    arrives_at = slow.next_arrival_at
    assert not len(slow.take_ready(arrives_at - 1e-9).clients)
    assert slow.take_ready(arrives_at).since.tolist() == [arrives_at]


@pytest.mark.long
@given(
    intervals_s=st.lists(st.floats(0.0001, 0.05), min_size=1, max_size=30),
    free=st.integers(1, 50),
    seed=st.integers(0, 1000),
)
def test_each_request_is_sent_once_and_in_order(
    intervals_s: list[float], free: int, seed: int
) -> None:
    loop = open_loop(seed=seed)
    loop.start(np.arange(free, dtype=U32), 0.0)
    now, sent, arrived = 0.0, [], 0
    for interval_s in intervals_s:
        now += interval_s
        due = loop.take_ready(now)
        assert len(due.clients) == len(due.since) == len(set(due.clients.tolist()))
        sent += due.since.tolist()
        arrived = len(sent) + loop.queued_requests
        loop.release(due.clients)
    assert sent == sorted(set(sent))
    reference = open_loop(seed=seed)
    reference.start(np.arange(100_000, dtype=U32), 0.0)
    assert arrived == len(reference.take_ready(now).since)


def test_clients_that_are_free_again_before_their_turn_all_send_equally_often() -> None:
    """A store is loaded only when every client has had its turns."""
    loop = open_loop(rate_rps=1.0)
    loop.start(np.arange(10, 20, dtype=U32), 0.0)
    sent: list[int] = []
    while len(sent) < 100:
        sent.append(loop.take_ready(loop.next_arrival_at).clients.item())
        if len(sent) > 3:
            loop.release(clients(sent[-4]))
    assert sent == [*range(10, 20)] * 10


def test_copies_per_arrival_do_not_grow_with_the_backlog() -> None:
    loop = open_loop(rate_rps=PREFETCH)
    loop.start(clients(0), 0.0)
    copied = 0
    for now in range(200):
        before = loop.queued_since
        loop.take_ready(now)
        if not np.may_share_memory(before, loop.queued_since):
            copied += len(before)
    assert copied < 10 * loop.queued_requests


def test_arrival_times_do_not_depend_on_the_backlog() -> None:
    keeping_up, overloaded = open_loop(rate_rps=PREFETCH), open_loop(rate_rps=PREFETCH)
    keeping_up.start(np.arange(50 * PREFETCH, dtype=U32), 0.0)
    overloaded.start(clients(), 0.0)
    sent = [keeping_up.take_ready(now).since for now in range(41)]
    overloaded.take_ready(40.0)
    assert np.array_equal(np.hstack(sent), overloaded.queued_since)


def test_arrivals_begin_when_the_last_client_has_loaded_the_store() -> None:
    loop = OpenLoopAfterLoading(1000.0, np.random.default_rng(1), TICK_S, np.array([2, 1, 0]))
    loop.start(clients(4, 5, 6), 0.0)
    assert loop.take_ready(1.0).clients.tolist() == [4, 5]
    loop.release(clients(5, 4))
    assert loop.take_ready(2.0).clients.tolist() == [4]
    loop.take_ready(3.0)
    loop.release(clients(4))
    assert not loop.queued_requests
    due = loop.take_ready(4.0)
    assert {*due.clients.tolist()} == {4, 5, 6}
    assert due.since.min() > 3.0
