"""The executor executes each request once and stores its reply."""

import weakref
from collections.abc import Sequence
from unittest.mock import ANY

import msgspec
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.execution.digests import DIGEST_STRIDE, DIGESTS_KEPT, ExecutionDigests
from actors.protocols.execution.executor import (
    REPLY_BYTES_INLINE,
    Executor,
)
from actors.protocols.request_batch import ByteStringArray, RequestBatch
from actors.protocols.types import RemoteProtocolError
from tests.actors.protocols.manual_network import Echo, columns, requests, rows

CLIENTS = 5


class RepeatingService(Echo):
    """Replies to a command, which is a number n, with n copies of it."""

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        super().execute(commands)
        return ByteStringArray.from_bytes_list(
            [command * int(command) for command in commands.values()]
        )


def executor(service: Echo | None = None) -> Executor:
    return Executor(service or Echo(), CLIENTS)


def executed(node: Executor, *batch: tuple[int, int]) -> dict[int, int]:
    """Execute a batch; return the sequence that each client gets a reply to."""
    replies = node.execute(requests(*batch))
    for client, sequence, reply in rows(replies):
        assert reply == b"%4d:%4d" % (client, sequence)
    assert len(replies) == len(set(replies.clients.tolist())), "one reply per client"
    return dict(zip(replies.clients.tolist(), replies.sequences.tolist(), strict=True))


def test_a_repeated_request_gets_the_stored_reply() -> None:
    service = Echo()
    node = executor(service)
    assert executed(node, (1, 1), (2, 1)) == {1: 1, 2: 1}
    assert executed(node, (2, 1), (1, 1)) == {1: 1, 2: 1}
    assert len(service.executed) == 2


def test_a_request_repeated_in_one_batch_is_executed_once() -> None:
    service = Echo()
    assert executed(executor(service), (1, 1), (1, 1), (2, 1)) == {1: 1, 2: 1}
    assert len(service.executed) == 2


def test_two_new_requests_of_a_client_in_one_batch_are_executed_in_order() -> None:
    service = Echo()
    assert executed(executor(service), (1, 1), (2, 1), (1, 2)) == {1: 2, 2: 1}
    assert service.executed == [b"   1:   1", b"   2:   1", b"   1:   2"]


def test_an_old_request_gets_the_latest_reply_of_its_client() -> None:
    """A host that has the old request pending then drops it."""
    service = Echo()
    node = executor(service)
    executed(node, (1, 1), (1, 2))
    assert executed(node, (1, 1), (2, 1)) == {1: 2, 2: 1}
    assert len(service.executed) == 3


@pytest.mark.parametrize("reply_bytes", [9, REPLY_BYTES_INLINE + 1])
def test_replies_are_found_only_to_executed_requests(reply_bytes: int) -> None:
    node = executor()
    node.execute(columns((1, 3, b"x" * reply_bytes), (2, 3, b"y" * reply_bytes)).encode())
    found = node.find_replies(columns((1, 3, b""), (2, 4, b""), (3, 1, b""), (2, 2, b"")))
    assert rows(found) == [(1, 3, b"x" * reply_bytes), (2, 3, b"y" * reply_bytes)]


batches = st.lists(
    st.lists(st.tuples(st.integers(0, CLIENTS - 1), st.integers(1, 6)), max_size=8), max_size=8
)


@given(batches)
def test_random_batches_are_executed_exactly_once_and_in_order(
    found: list[list[tuple[int, int]]],
) -> None:
    service = Echo()
    node = executor(service)
    last: dict[int, int] = {}
    order: list[bytes] = []
    for batch in found:
        for client, sequence in batch:
            if sequence > last.get(client, 0):
                last[client] = sequence
                order.append(b"%4d:%4d" % (client, sequence))
        assert executed(node, *batch) == {client: last[client] for client, _ in batch}
    assert service.executed == order
    assert node.requests == len(order) == node.execution_count.sum()
    assert node.last_sequence.tolist() == [last.get(client, 0) for client in range(CLIENTS)]
    assert node.batches == len(found)


lengths = st.sampled_from([0, 1, REPLY_BYTES_INLINE - 1, REPLY_BYTES_INLINE, 20, 99])


@given(st.lists(st.lists(lengths, min_size=1, max_size=CLIENTS), min_size=1, max_size=5))
def test_replies_of_any_length_are_stored(steps: list[list[int]]) -> None:
    """Short and long replies of a client alternate."""
    node = Executor(RepeatingService(), CLIENTS)
    for sequence, step in enumerate(steps, 1):
        commands = [(client, sequence, b"%d" % length) for client, length in enumerate(step)]
        batch = columns(*commands).encode()
        fresh = rows(node.execute(batch))
        assert fresh == [(c, s, command * int(command)) for c, s, command in commands]
        assert rows(node.execute(batch)) == fresh


def test_an_empty_batch_has_no_effect() -> None:
    node = executor()
    assert executed(node) == {}
    assert node.batches == 1


def test_a_request_with_sequence_zero_is_not_executed() -> None:
    """Clients number their requests from 1."""
    service = Echo()
    executed_rows = executor(service).execute(requests((1, 0), (2, 1)))
    assert (2, 1, b"   2:   1") in rows(executed_rows)
    assert service.executed == [b"   2:   1"]


# --- Digests --------------------------------------------------------------------------------------


def digests_of(batches: Sequence[tuple[bytes, Sequence[bytes]]]) -> ExecutionDigests:
    """Return the digests of batches, each given with its replies."""
    found = ExecutionDigests()
    for batch, replies in batches:
        found.append(batch, ByteStringArray.from_bytes_list(replies))
    return found


requests_with_replies = st.lists(st.tuples(st.integers(0, 255), st.binary(max_size=3)), max_size=3)
"""Requests of one byte, each with its reply. So equal batches have equally many replies."""
batches_with_replies = st.lists(
    requests_with_replies.map(
        lambda rows: (bytes(row[0] for row in rows), [row[1] for row in rows])
    ),
    max_size=8,
)


@given(batches_with_replies, batches_with_replies)
def test_digests_are_equal_only_for_equal_executions(
    one: list[tuple[bytes, list[bytes]]], other: list[tuple[bytes, list[bytes]]]
) -> None:
    ones, others = digests_of(one).by_batch_count(), digests_of(other).by_batch_count()
    assert ones.keys() == set(range(len(one) + 1))
    for n in ones.keys() & others.keys():
        assert (ones[n] == others[n]) == (one[:n] == other[:n])


def test_digests_depend_on_the_boundaries_of_batches_and_replies() -> None:
    batches, replies = digests_of([(b"ab", []), (b"c", [])]).last
    assert digests_of([(b"a", []), (b"bc", [])]).last == (ANY, replies)
    assert digests_of([(b"a", []), (b"bc", [])]).last != (batches, replies)
    batches, replies = digests_of([(b"", [b"ab", b"c"])]).last
    assert digests_of([(b"", [b"a", b"bc"])]).last == (batches, ANY)
    assert digests_of([(b"", [b"a", b"bc"])]).last != (batches, replies)


def test_all_recent_digests_and_some_old_ones_are_stored() -> None:
    batches = DIGESTS_KEPT + 3 * DIGEST_STRIDE + 5
    batch = (b"x", [b"y"])
    full, part = (
        digests_of([batch] * batches).by_batch_count(),
        digests_of([batch] * DIGEST_STRIDE).by_batch_count(),
    )
    recent = set(range(batches - DIGESTS_KEPT + 1, batches + 1))
    assert full.keys() == recent | set(range(0, batches, DIGEST_STRIDE))
    assert full[DIGEST_STRIDE] == part[DIGEST_STRIDE]


def test_digests_cover_batches_without_new_requests() -> None:
    node, other = executor(), executor()
    batch = requests((1, 1))
    node.execute(batch)
    node.execute(batch)
    other.execute(batch)
    assert node.digests.by_batch_count().keys() != other.digests.by_batch_count().keys()
    assert isinstance(other.execute(batch), RequestBatch)
    assert node.digests.by_batch_count() == other.digests.by_batch_count()


# --- Snapshots ------------------------------------------------------------------------------------


def restored(node: Executor) -> tuple[Executor, Echo]:
    """Restore a snapshot of `node` over other state; return the new executor and its service."""
    service = Echo()
    other = executor(service)
    executed(other, (0, 9), (4, 9))
    other.restore(node.snapshot())
    return other, service


@given(batches, batches)
def test_execution_continues_identically_after_a_snapshot(
    before: list[list[tuple[int, int]]], after: list[list[tuple[int, int]]]
) -> None:
    service = Echo()
    node = executor(service)
    for batch in before:
        executed(node, *batch)
    other, other_service = restored(node)
    for batch in after:
        assert executed(other, *batch) == executed(node, *batch)
    assert other_service.executed == service.executed
    assert other.execution_count.tolist() == node.execution_count.tolist()
    assert other.last_sequence.tolist() == node.last_sequence.tolist()
    assert (other.batches, other.requests) == (node.batches, node.requests)
    assert rows(other.last_replies()) == rows(node.last_replies())
    kept, others = node.digests.by_batch_count(), other.digests.by_batch_count()
    assert others.keys() == set(range(len(before), node.batches + 1))
    assert all(kept[batches] == digest for batches, digest in others.items())


@given(st.lists(lengths, min_size=1, max_size=CLIENTS))
def test_snapshots_contain_replies_of_any_length(step: list[int]) -> None:
    node, other = Executor(RepeatingService(), CLIENTS), Executor(RepeatingService(), CLIENTS)
    batch = columns(*((client, 1, b"%d" % length) for client, length in enumerate(step))).encode()
    replies = rows(node.execute(batch))
    other.restore(node.snapshot())
    assert rows(other.execute(batch)) == replies


def test_the_initial_state_has_a_snapshot() -> None:
    other, service = restored(executor())
    assert service.executed == []
    assert rows(other.last_replies()) == []
    assert executed(other, (0, 1)) == {0: 1}


@pytest.mark.parametrize("clients", [CLIENTS - 1, CLIENTS + 1])
def test_a_snapshot_with_another_number_of_clients_is_rejected(clients: int) -> None:
    with pytest.raises(RemoteProtocolError):
        executor().restore(Executor(Echo(), clients).snapshot())


def test_a_snapshot_with_a_reply_to_an_unknown_client_is_rejected() -> None:
    state = msgspec.msgpack.decode(executor().snapshot())
    state[4] = requests((CLIENTS, 1))
    with pytest.raises(RemoteProtocolError, match="a client above 4"):
        executor().restore(msgspec.msgpack.encode(state))


@given(st.binary(max_size=60))
def test_invalid_snapshots_are_rejected(garbage: bytes) -> None:
    with pytest.raises(RemoteProtocolError):
        executor().restore(garbage)


def test_large_replies_are_not_kept_for_their_digest() -> None:
    """Otherwise reading large values would fill the memory of a replica."""
    large = ByteStringArray.from_bytes_list([bytes(16 << 10)])
    buffer = weakref.ref(large.buffer)
    digests = ExecutionDigests()
    digests.append(b"batch", large)
    del large
    assert buffer() is None


def test_a_service_may_reuse_its_reply_matrix() -> None:
    reply, digests = np.zeros((1, 1), np.uint8), ExecutionDigests()
    for _ in range(2):
        reply += 1
        digests.append(b"x", ByteStringArray.from_matrix(reply))
    assert digests.last == digests_of([(b"x", [b"\1"]), (b"x", [b"\2"])]).last


@given(st.integers(0, 99_999))
def test_every_byte_of_a_large_batch_changes_its_digest(position: int) -> None:
    changed = bytes(position) + b"\1" + bytes(99_999 - position)
    assert digests_of([(changed, [])]).last != digests_of([(bytes(100_000), [])]).last
