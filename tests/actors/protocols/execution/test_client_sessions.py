"""Client sessions admit each request once and route its reply."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from actors.protocols.config import Config
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.messages import Message, Redirect, Replies, Requests
from actors.protocols.node import EffectBuffer, Send, Throttle
from actors.protocols.types import NodeId, RemoteProtocolError
from tests.actors.protocols.manual_network import (
    CLIENT_ACTOR,
    columns,
    coordinator,
    replica,
    requests,
    rows,
)

CLIENTS = 6
CLIENT_ACTORS = 3

Rows = list[tuple[int, int]]


class SessionHost:
    """The client sessions of a host, and the effects that they return."""

    def __init__(self, **settings: int) -> None:
        self._out = EffectBuffer()
        self.sessions = ClientSessions(Config(clients=CLIENTS, **settings), self._out)
        self.switches: list[bool] = []
        """Every `on` of a Throttle, in order."""

    def arrive(self, *frames: Rows, client_actor: int = 0) -> None:
        for frame in frames:
            self.sessions.on_requests(
                NodeId("client_actor", client_actor), Requests(requests(*frame))
            )

    def admit(self) -> Rows:
        admitted = self.sessions.take_new_requests()
        assert self.sends() == []
        return [] if admitted is None else [(c, s) for c, s, _ in rows(admitted)]

    def answer(self, *replies: tuple[int, int]) -> dict[int, Rows]:
        """Send replies; return them by client actor."""
        self.sessions.send_replies(columns(*((c, s, b"reply") for c, s in replies)))
        sent: dict[int, Rows] = {}
        for to, message in self.sends():
            assert isinstance(message, Replies)
            sent.setdefault(to.number, []).extend((c, s) for c, s, _ in rows(message.replies))
        return sent

    def redirect(self, leader: int) -> list[tuple[NodeId, Message]]:
        self.sessions.redirect(leader)
        return self.sends()

    def sends(self) -> list[tuple[NodeId, Message]]:
        """Return the messages sent since the last call, and record changes of the throttle."""
        sends = []
        for effect in self._out.drain():
            if isinstance(effect, Throttle):
                self.switches.append(effect.on)
            else:
                assert isinstance(effect, Send)
                (to,) = effect.to
                assert to.role == "client_actor"
                sends.append((to, effect.message))
        return sends


# --- Admitting requests ---------------------------------------------------------------------------


def test_a_retry_of_a_pending_request_is_dropped() -> None:
    host = SessionHost()
    host.arrive([(1, 5), (2, 9)])
    assert host.admit() == [(1, 5), (2, 9)]
    host.arrive([(1, 5), (3, 1)])
    assert host.admit() == [(3, 1)]
    assert host.sessions.pending == 3


def test_a_request_repeated_in_one_step_is_admitted_once() -> None:
    host = SessionHost()
    host.arrive([(1, 5)], [(1, 5)], [(2, 1)])
    assert sorted(host.admit()) == [(1, 5), (2, 1)]
    assert host.sessions.pending == 2


def test_an_answered_request_is_admitted_again() -> None:
    """Its reply may have been lost. The executor has stored it."""
    host = SessionHost()
    host.arrive([(1, 5)])
    host.admit()
    host.answer((1, 5))
    host.arrive([(1, 5)])
    assert host.admit() == [(1, 5)]


def test_only_new_requests_that_clients_have_sent_before_count_as_copies() -> None:
    host = SessionHost()
    for are_copies in (False, True, False):
        host.sessions.on_requests(CLIENT_ACTOR, Requests(requests((1, 5)), are_copies))
        host.admit()
        assert host.sessions.has_copies == are_copies
        host.answer((1, 5))


def test_a_newer_request_replaces_the_pending_one() -> None:
    host = SessionHost()
    host.arrive([(1, 5)])
    host.admit()
    host.arrive([(1, 6)])
    assert host.admit() == [(1, 6)]
    assert host.sessions.pending == 1
    assert host.answer((1, 5)) == {}
    assert host.answer((1, 6)) == {0: [(1, 6)]}


def test_a_stale_copy_does_not_hide_a_new_request() -> None:
    """Both arrive in one step, the stale one last."""
    host = SessionHost()
    host.arrive([(1, 4)])
    host.admit()
    host.arrive([(1, 5)], [(1, 4)])
    assert host.admit() == [(1, 5)]


def test_without_new_requests_nothing_is_returned() -> None:
    host = SessionHost()
    assert host.sessions.take_new_requests() is None
    host.arrive([(1, 1)])
    host.admit()
    host.arrive([(1, 1)])
    assert host.sessions.take_new_requests() is None


@pytest.mark.parametrize("sender", [replica(0), coordinator(0)])
def test_only_client_actors_may_send_requests(sender: NodeId) -> None:
    with pytest.raises(RemoteProtocolError):
        SessionHost().sessions.on_requests(sender, Requests(requests((0, 1))))


@given(st.binary(max_size=40))
def test_an_invalid_frame_is_rejected_and_has_no_effect(frame: bytes) -> None:
    host = SessionHost()
    host.arrive([(1, 1)])
    try:
        host.sessions.on_requests(CLIENT_ACTOR, Requests(frame))
    except RemoteProtocolError:
        assert host.admit() == [(1, 1)]
    else:
        host.admit()


def test_unknown_clients_are_rejected() -> None:
    with pytest.raises(RemoteProtocolError):
        SessionHost().arrive([(0, 1), (CLIENTS, 1)])


# --- Replies --------------------------------------------------------------------------------------


def test_replies_go_to_the_client_actor_of_the_request() -> None:
    host = SessionHost()
    host.arrive([(1, 1), (2, 1)], client_actor=0)
    host.arrive([(3, 1)], client_actor=2)
    host.arrive([(4, 1)], client_actor=1)
    host.admit()
    assert host.answer((3, 1), (1, 1), (4, 1), (2, 1)) == {
        0: [(1, 1), (2, 1)],
        1: [(4, 1)],
        2: [(3, 1)],
    }
    assert host.sessions.pending == 0


def test_replies_to_requests_that_are_not_pending_are_dropped() -> None:
    host = SessionHost()
    host.arrive([(1, 5)])
    host.admit()
    assert host.answer((2, 1), (1, 4)) == {}
    assert host.sessions.pending == 1


def test_a_reply_is_sent_once() -> None:
    host = SessionHost()
    host.arrive([(1, 5)])
    host.admit()
    assert host.answer((1, 5)) == {0: [(1, 5)]}
    assert host.answer((1, 5)) == {}
    assert host.sessions.pending == 0


def test_a_reply_to_a_newer_request_ends_the_pending_one() -> None:
    """The client got its reply from another host, and its next request is executed too."""
    host = SessionHost()
    host.arrive([(1, 5), (2, 1)])
    host.admit()
    assert host.answer((1, 6)) == {}
    assert host.sessions.pending == 1


@pytest.mark.parametrize(("rows_max", "frames"), [(0, 1), (1, 3), (2, 2)])
def test_reply_frames_respect_the_limit_of_requests(rows_max: int, frames: int) -> None:
    host = SessionHost(requests_per_frame_max=rows_max)
    host.arrive([(1, 1), (2, 1), (3, 1)])
    host.admit()
    host.sessions.send_replies(columns((1, 1, b"a"), (2, 1, b"b"), (3, 1, b"c")))
    assert len(host.sends()) == frames


# --- Redirecting ----------------------------------------------------------------------------------


def test_redirecting_sends_one_redirect_per_client_actor_and_drops_all_requests() -> None:
    host = SessionHost()
    host.arrive([(1, 1), (2, 1)], client_actor=2)
    host.admit()
    host.arrive([(3, 1)], client_actor=0)
    expected = [(NodeId("client_actor", 0), Redirect(1)), (NodeId("client_actor", 2), Redirect(1))]
    assert host.redirect(1) == expected
    assert host.sessions.pending == 0
    assert host.admit() == []
    assert host.answer((1, 1)) == {}


def test_without_pending_requests_no_redirect_is_sent() -> None:
    host = SessionHost()
    assert host.redirect(1) == []


# --- Throttling -----------------------------------------------------------------------------------


def test_reading_stops_at_the_limit_and_resumes_at_half_of_it() -> None:
    host = SessionHost(pending_requests_max=4)
    host.arrive([(c, 1) for c in range(3)])
    host.admit()
    assert host.switches == []
    host.arrive([(3, 1)])
    host.admit()
    assert host.switches == [True]
    host.answer((0, 1), (1, 1))
    assert host.switches == [True]
    host.answer((2, 1))
    assert host.switches == [True, False]


def test_with_a_limit_of_one_the_next_request_is_still_admitted() -> None:
    host = SessionHost(pending_requests_max=1)
    for sequence in (1, 2):
        host.arrive([(0, sequence)])
        host.admit()
        host.answer((0, sequence))
    assert host.switches == [True, False] * 2


def test_reading_resumes_when_clients_are_redirected() -> None:
    host = SessionHost(pending_requests_max=2)
    host.arrive([(0, 1), (1, 1)])
    host.admit()
    host.redirect(1)
    assert host.switches == [True, False]


def test_reading_resumes_when_other_hosts_have_answered() -> None:
    """Otherwise a host that was disconnected for a while would never read from clients again."""
    host = SessionHost(pending_requests_max=2)
    host.arrive([(0, 1), (1, 1)])
    host.admit()
    host.answer((0, 2), (1, 3))
    assert host.switches == [True, False]


# --- Any sequence of events -----------------------------------------------------------------------

some_rows = st.lists(st.tuples(st.integers(0, CLIENTS - 1), st.integers(1, 5)), min_size=1)
frames = st.lists(st.tuples(st.integers(0, CLIENT_ACTORS - 1), some_rows), min_size=1, max_size=3)


class SessionsModel(RuleBasedStateMachine):
    """Compares the client sessions with a dictionary of pending requests."""

    def __init__(self) -> None:
        super().__init__()
        self.host = SessionHost(pending_requests_max=4)
        self.pending: dict[int, int] = {}
        self.client_actor: dict[int, int] = {}

    @rule(frames=frames)
    def requests_arrive(self, frames: list[tuple[int, Rows]]) -> None:
        newest: dict[int, int] = {}
        for client_actor, frame in frames:
            self.host.arrive(frame, client_actor=client_actor)
            for client, sequence in frame:
                self.client_actor[client] = client_actor
                if sequence > self.pending.get(client, 0):
                    newest[client] = sequence  # The last new one in the step.
        assert sorted(self.host.admit()) == sorted(newest.items())
        self.pending |= newest

    @rule(replies=st.dictionaries(st.integers(0, CLIENTS - 1), st.integers(1, 5)))
    def replies_arrive(self, replies: dict[int, int]) -> None:
        sent = self.host.answer(*replies.items())
        expected: dict[int, Rows] = {}
        for client, sequence in replies.items():
            if self.pending.get(client) == sequence:
                expected.setdefault(self.client_actor[client], []).append((client, sequence))
            if 0 < self.pending.get(client, 0) <= sequence:
                del self.pending[client]
        assert sent == expected

    @rule(leader=st.integers(0, 2))
    def leader_changes(self, leader: int) -> None:
        waiting = sorted({self.client_actor[client] for client in self.pending})
        expected = [
            (NodeId("client_actor", client_actor), Redirect(leader)) for client_actor in waiting
        ]
        assert self.host.redirect(leader) == expected
        self.pending.clear()

    @invariant()
    def pending_is_exact(self) -> None:
        assert self.host.sessions.pending == len(self.pending)

    @invariant()
    def throttled_between_the_two_limits(self) -> None:
        switches = self.host.switches
        assert switches == [i % 2 == 0 for i in range(len(switches))], "on and off in turns"
        throttled = bool(switches) and switches[-1]
        if len(self.pending) >= 4:
            assert throttled
        if len(self.pending) < 2:
            assert not throttled


TestSessionsModel = SessionsModel.TestCase


def test_a_first_attempt_is_admitted_after_a_retransmission_was_redirected() -> None:
    host = SessionHost()
    host.sessions.on_requests(CLIENT_ACTOR, Requests(requests((0, 1)), are_copies=True))
    host.redirect(1)
    host.arrive([(1, 1)])
    assert host.admit() == [(1, 1)]
