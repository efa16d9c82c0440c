"""The safety check detects every kind of violation."""

import itertools
from dataclasses import replace

import msgspec
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.execution.digests import DIGESTS_KEPT
from actors.protocols.execution.executor import Executor
from actors.protocols.request_batch import U32, ByteStringArray, LastOccurrence
from actors.protocols.verdict.safety_check import OK, ExecutionSummary, check_safety
from actors.services.kv import KvService
from tests.actors.protocols.manual_network import Echo, requests

CLIENTS = 3

Batch = list[tuple[int, int]]
RUN: list[Batch] = [[(0, 1), (1, 1)], [(2, 1), (0, 2)], [(1, 2)]]
ACKNOWLEDGED = np.array([2, 2, 1], U32)


class PositionService(Echo):
    """Replies to each command with its position in the order of execution, plus `start`."""

    def __init__(self, start: int) -> None:
        super().__init__()
        self.start = start

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        first = self.start + len(self.executed)
        super().execute(commands)
        return ByteStringArray.from_bytes_list(
            [b"%d" % (first + row) for row in range(commands.count)]
        )


class UnorderedService(Echo):
    """Its snapshots of equal states differ, as pickles of a set do."""

    has_canonical_snapshots = False

    def restore(self, snapshot: bytes) -> None:
        super().restore(snapshot)
        self.executed.reverse()


def executed(*batches: Batch, service: Echo | None = None) -> Executor:
    executor = Executor(service or Echo(), CLIENTS)
    for batch in batches:
        executor.execute(requests(*batch))
    return executor


def check(*executors: Executor, acknowledged: np.ndarray = ACKNOWLEDGED) -> str:
    return check_safety(
        [ExecutionSummary.of(host, each) for host, each in enumerate(executors)], acknowledged
    )


def executed_with_forgotten_client(*batches: Batch, client: int) -> Executor:
    """Return an executor that forgets the requests of a client before the last batch."""
    executor = executed(*batches[:-1])
    executor.last_sequence[client] = 0
    executor.execute(requests(*batches[-1]))
    return executor


@pytest.mark.parametrize("is_corrupt", [True, False])
def test_a_corrupt_snapshot_is_found_although_it_carries_the_right_digests(
    is_corrupt: bool,
) -> None:
    source, service = executed(*RUN), Echo()
    receiver = executed(service=service)
    receiver.restore(source.snapshot())
    if is_corrupt:
        service.executed.pop()
    assert receiver.digests.last == source.digests.last
    assert ("different states" in check(source, receiver)) == is_corrupt


def test_snapshots_that_are_not_canonical_are_no_violation() -> None:
    source, receiver = (
        executed(*RUN, service=UnorderedService()),
        executed(service=UnorderedService()),
    )
    receiver.restore(source.snapshot())
    assert receiver.snapshot() != source.snapshot()
    assert check(source, receiver) == OK


def test_the_verdict_takes_no_snapshot_unless_the_service_asks_for_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A service that never had to catch up has worked without the method."""
    monkeypatch.delattr(Echo, "has_canonical_snapshots")
    monkeypatch.delattr(Echo, "snapshot")
    assert check(executed(*RUN), executed(*RUN)) == OK


def test_the_states_of_the_key_value_store_are_compared() -> None:
    full = KvService()
    full.restore(msgspec.msgpack.encode([(b"key", b"value")]))
    executors = Executor(full, CLIENTS), Executor(KvService(), CLIENTS)
    assert "different states" in check(*executors, acknowledged=np.zeros(CLIENTS, U32))


def test_equal_executions_are_ok() -> None:
    assert check(executed(*RUN), executed(*RUN), executed(*RUN)) == OK


def test_a_replica_may_lag() -> None:
    assert check(executed(*RUN), executed(*RUN[:1]), executed()) == OK


def test_an_unacknowledged_last_request_may_or_may_not_be_executed() -> None:
    assert check(executed(*RUN), acknowledged=np.array([1, 2, 0], U32)) == OK
    assert check(executed(*RUN[:2]), acknowledged=np.array([1, 1, 1], U32)) == OK


def test_a_different_order_is_detected() -> None:
    swapped = [RUN[1], RUN[0], RUN[2]]
    assert "diverged within the first 1 batches" in check(executed(*RUN), executed(*swapped))


def test_a_different_batch_is_detected_on_a_lagging_replica() -> None:
    assert "hosts 0 and 1" in check(executed(*RUN), executed([(0, 1)]))


def test_a_nondeterministic_service_is_detected() -> None:
    """The batches are equal, but replies depend on the replica."""
    assert (
        check(
            executed(*RUN, service=PositionService(7)), executed(*RUN, service=PositionService(7))
        )
        == OK
    )
    assert check(
        executed(*RUN, service=PositionService(7)), executed(*RUN, service=PositionService(8))
    ) == ("hosts 0 and 1 gave different replies within the first 1 batches")


def test_different_replies_are_detected_on_a_lagging_replica() -> None:
    assert "hosts 0 and 1 gave different replies" in check(
        executed(*RUN), executed(*RUN[:1], service=PositionService(7))
    )


def test_a_skipped_acknowledged_request_is_detected() -> None:
    """The digests of all replicas are equal."""
    complete = ExecutionSummary.of(0, executed(*RUN))
    lacking = replace(
        complete,
        host=1,
        requests=complete.requests - 1,
        executions=np.array([2, 1, 1], U32),
        last=np.array([2, 1, 1], U32),
    )
    for replicas in itertools.permutations([complete, lacking, replace(complete, host=2)]):
        assert check_safety(replicas, ACKNOWLEDGED) == (
            "hosts 0 and 1 executed different requests of the same 3 batches; "
            "1 clients have an acknowledged request that host 1 skipped"
        )


any_executor = st.builds(
    lambda batches, start: executed(*batches, service=PositionService(start)),
    st.lists(st.sampled_from([*RUN, [(2, 3), (2, 3)]]), max_size=4),
    st.sampled_from([7, 7, 8]),
)


@given(
    st.lists(any_executor, max_size=4),
    st.lists(st.integers(0, 2), min_size=CLIENTS, max_size=CLIENTS),
)
def test_the_order_of_the_replicas_does_not_matter(
    executors: list[Executor], acknowledged: list[int]
) -> None:
    replicas = [ExecutionSummary.of(host, each) for host, each in enumerate(executors)]
    verdicts = {
        check_safety(each, np.array(acknowledged, U32)) for each in itertools.permutations(replicas)
    }
    assert len(verdicts) == 1


def test_a_lost_acknowledged_request_is_detected() -> None:
    assert "1 clients have an acknowledged request" in check(
        executed(*RUN), acknowledged=np.array([2, 3, 1], U32)
    )


def test_a_request_executed_twice_is_detected() -> None:
    """On any replica, and even if the client could have sent one more request."""
    twice = executed_with_forgotten_client(*RUN, [(1, 2)], client=1)
    assert twice.execution_count.tolist() == [2, 3, 1]
    correct = executed(*RUN, [(1, 2)])
    assert "more than once" in check(twice, correct)
    assert "more than once" in check(correct, twice)


def test_a_request_executed_twice_in_one_batch_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The count by client includes it only once."""
    monkeypatch.setattr(LastOccurrence, "mask", lambda _, clients: np.ones(len(clients), np.bool_))
    twice = executed(*RUN, [(1, 3), (1, 3)])
    monkeypatch.undo()
    assert twice.execution_count.tolist() == [2, 3, 1]
    assert check(twice, acknowledged=np.array([2, 3, 1], U32)) == (
        "host 0 executed a request more than once"
    )


def test_a_skipped_request_is_detected() -> None:
    assert "skipped" in check(executed([(0, 2)]), acknowledged=np.array([1, 0, 0], U32))


def test_a_request_that_was_never_sent_is_detected() -> None:
    """A client sends its next request only after a reply to the previous one."""
    run = [[(0, 1)], [(0, 2)]]
    assert "cannot have sent" in check(executed(*run), acknowledged=np.array([0, 0, 0], U32))


def test_a_replica_that_lags_too_far_to_compare_is_detected() -> None:
    far = [[(0, sequence)] for sequence in range(1, DIGESTS_KEPT + 10)]
    acknowledged = np.array([len(far), 0, 0], U32)
    result = check(executed(*far), executed(*far[:5]), acknowledged=acknowledged)
    assert result.startswith("host 1 lags")


def test_all_violations_are_reported() -> None:
    result = check(executed(*RUN), executed([(0, 1)]), acknowledged=np.array([2, 2, 2], U32))
    assert "diverged" in result
    assert "acknowledged" in result


def test_a_run_without_replicas_is_not_ok() -> None:
    assert check_safety([], ACKNOWLEDGED) != OK


@pytest.mark.parametrize("behind", range(3))
def test_acknowledged_requests_must_be_on_the_most_advanced_replica(behind: int) -> None:
    executors = [executed(*(RUN if host != behind else RUN[:1])) for host in range(3)]
    assert check(*executors) == OK


# --- Groups ---------------------------------------------------------------------------------------


def check_groups(*groups: list[Executor]) -> str:
    summaries = [
        ExecutionSummary.of(host, executor, group)
        for group, executors in enumerate(groups)
        for host, executor in enumerate(executors)
    ]
    return check_safety(summaries, ACKNOWLEDGED)


def test_groups_may_split_the_requests_of_a_client() -> None:
    first, second = [executed(RUN[0], RUN[2]), executed(RUN[0])], [executed(RUN[1])] * 2
    assert check_groups(first, second) == OK


def test_a_request_that_no_group_has_executed_is_found() -> None:
    assert check_groups([executed(RUN[0])], [executed(RUN[1])]) != OK


def test_requests_that_two_groups_have_executed_are_found() -> None:
    assert check_groups([executed(*RUN)], [executed(*RUN)]) != OK


def test_the_group_whose_replicas_have_diverged_is_named() -> None:
    diverged = [executed(RUN[1]), executed(RUN[1][::-1])]
    assert check_groups([executed(RUN[0], RUN[2])], diverged).startswith("group 1: ")
