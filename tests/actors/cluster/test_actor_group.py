"""Tests of `ActorGroup` with fake actors, without Ray."""

import asyncio
from collections.abc import Callable, Coroutine
from inspect import signature

import pytest
from ray.exceptions import (
    ActorUnavailableError,
    OutOfMemoryError,
    RayError,
    RayTaskError,
    WorkerCrashedError,
)

from actors.cluster import actor_group, ray_nodes
from actors.cluster.actor_group import ActorGroup, ActorRemoved, Member, failure_reason
from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.system_actors import HostActor, SystemClientActor
from actors.cluster.node_actors import ClientActor, ReplicaActor
from actors.cluster.run_actors import RunActor
from actors.protocols.types import NodeId
from tests.support.fake_actors import Actor

A, B = NodeId("replica", 0), NodeId("client_actor", 0)
TIMEOUT_S = 120.0
"""Timeout of each test, in seconds."""

UNAVAILABLE = ActorUnavailableError("Socket closed", None)

Test = Callable[[ActorGroup, Actor, Actor], Coroutine[None, None, None]]


def run(test: Test) -> None:
    """Run a test inside a supervised group of two actors."""

    async def running() -> None:
        group, one, other = ActorGroup(), Actor(), Actor()
        group.members = {A: Member(one, str(A)), B: Member(other, str(B))}
        async with asyncio.timeout(TIMEOUT_S), group.run_supervised():
            await test(group, one, other)

    asyncio.run(running())


def run_and_get_error(test: Test) -> str:
    """Run a test that raises ClusterError, and return the message."""
    with pytest.raises(ClusterError) as error:
        run(test)
    return str(error.value)


async def f(actor: Actor, *arguments: object) -> object:
    """Stand for a remote method, whose answer is `Actor.answers["f"]`."""


async def forever() -> None:
    await asyncio.Event().wait()


def _failed(cause: Exception) -> RayTaskError:
    return RayTaskError("f", "traceback", cause)


def test_answers_are_in_the_order_of_the_addresses() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"], other.answers["f"] = 1, 2
        answers = await group.call_all([B, A], f, "x", 3)
        assert list(answers.items()) == [(B, 2), (A, 1)]
        assert one.called("f") == other.called("f") == [["x", 3]]
        assert await group.call_all([], f) == {}

    run(test)


def test_a_timeout_names_the_silent_actors_and_the_problem_of_their_node(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def diagnose(node: str) -> str:
        return "its node is lost" if node == str(A) else ""

    monkeypatch.setattr(ray_nodes, "diagnose", diagnose)
    monkeypatch.setattr(actor_group, "CALL_TIMEOUT_S", 0.01)

    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"] = other.answers["f"] = ...
        await group.call_all([A, B], f)

    assert run_and_get_error(test) == f"{A}, {B}: f timed out after 0.01 s; its node is lost"


def test_the_expected_work_extends_the_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(actor_group, "CALL_TIMEOUT_S", 0.0)

    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"] = ...
        asyncio.get_running_loop().call_later(0.01, one.open["f"].set_result, 1)
        assert await group.call_all_within(TIMEOUT_S, [A], f) == {A: 1}

    run(test)


@pytest.mark.parametrize(
    ("method", "other_class"),
    [
        (ReplicaActor.is_leader, HostActor),
        (ReplicaActor.set_link_delays, HostActor),
        (ReplicaActor.wait_for_leadership, HostActor),
        (ReplicaActor.wait_recovered, HostActor),
        (ClientActor.results, SystemClientActor),
        (HostActor.deploy, SystemClientActor),
    ],
)
def test_unrelated_actors_that_get_the_same_call_have_the_same_signature(
    method: Callable[..., object], other_class: type
) -> None:
    """Mypy checks a call only against the class that it names."""
    assert signature(getattr(other_class, method.__name__)) == signature(method)


def test_paused_actors_are_called_and_not_awaited() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"], other.answers["f"] = ..., 2
        group.members[A].is_paused = True
        assert await group.call_all([A, B], f) == {B: 2}
        assert one.called("f") == [[]]

    run(test)


def test_a_run_ends_if_ray_stops_answering(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def lose_ray() -> None:
        raise ClusterError("Ray has stopped answering")

    monkeypatch.setattr(ray_nodes, "watch_ray", lose_ray)
    assert run_and_get_error(lambda *_: forever()) == "Ray has stopped answering"


def test_a_failed_call_raises_at_once_and_names_the_actor() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"], other.answers["f"] = ..., _failed(KeyError("x"))
        await group.call_all([A, B], f)

    assert run_and_get_error(test) == "client_actor-0 failed: KeyError: 'x'"


def test_answers_omit_removed_actors() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"], other.answers["f"] = ..., 2
        asking = asyncio.create_task(group.call_all([A, B], f))
        while not one.calls:
            await asyncio.sleep(0)
        del group.members[A]
        one.die()
        assert await asking == {B: 2}
        assert group.with_role("replica", "client_actor") == [B]
        with pytest.raises(ActorRemoved):
            await group.call(A, f)

    run(test)


CREATION_ERROR = """\
The actor died because of an error raised in its creation task, ray::Replica.__init__() (pid=7)
  File "actors/cluster/node_actors.py", line 144, in restored
    journal = Journal.open(Path(folder))
{cause}
"""
"""Ray's error for an actor whose constructor raises."""


@pytest.mark.parametrize(
    ("cause", "line"),
    [
        (
            "actors.runtime.journal.DamagedError: cannot open /x/journal: [Errno 28] No space left",
            "DamagedError: cannot open /x/journal: [Errno 28] No space left",
        ),
        (
            "actors.protocols.types.RestartError: /x: crash_model = crash_stop: use epoch or full",
            "RestartError: /x: crash_model = crash_stop: use epoch or full",
        ),
    ],
)
def test_a_constructor_that_fails_is_reported_in_one_line(cause: str, line: str) -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["listen"] = RayError(CREATION_ERROR.format(cause=cause))
        await group.call_all([A, B], RunActor.listen)

    assert run_and_get_error(test) == f"replica-0 died: {line}"


def test_the_death_of_a_watched_actor_ends_the_run() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.watch(A)
        one.die()
        await forever()

    assert run_and_get_error(test) == "replica-0 died: It is dead."


LOST_NODE_ERROR = """\
The actor died unexpectedly before finishing this task.
\tip: 198.18.1.3
The actor died because its node has died. Node Id: e0
\tthe actor's node was terminated unexpectedly: health check failed{more}
"""
"""Ray's error for an actor whose node is lost."""


@pytest.mark.parametrize(
    "more", ["", "\nThe actor never ran - it was cancelled before it started running."]
)
def test_a_lost_node_is_reported_in_one_line(more: str) -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"] = RayError(LOST_NODE_ERROR.format(more=more))
        await group.call_all([A], f)

    reason = "the actor's node was terminated unexpectedly: health check failed"
    assert run_and_get_error(test) == f"replica-0 died: {reason}"


KILLED_ERROR = """\
The actor died unexpectedly before finishing this task.
\tip: 127.0.0.1
The actor is dead because its worker process has died. Worker exit type: SYSTEM_ERROR Worker exit \
detail: Worker unexpectedly exits with a connection error code 2. End of file. Some common causes \
include: (1) the process was killed by the OOM killer due to high memory usage
"""
"""Ray's error for an actor whose process was killed."""

OUT_OF_MEMORY_ERROR = """\
1 worker(s) were killed due to the node running low on memory. Memory on the node was 15GB used
Top 10 memory users: PID\tMEM(GB)\tCOMMAND
Refer to the documentation on how to address the out of memory issue: https://docs.ray.io
"""


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (RayError(KILLED_ERROR), "its process has crashed or was killed"),
        (WorkerCrashedError(), "its process has crashed or was killed"),
        (OutOfMemoryError(OUT_OF_MEMORY_ERROR), "its machine ran out of memory"),
    ],
    ids=["actor", "task", "memory"],
)
def test_a_killed_process_is_reported_without_the_terms_of_ray(
    error: RayError, reason: str
) -> None:
    assert failure_reason(error).partition(",")[0] == reason


@pytest.fixture
def watch_again_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(actor_group, "WATCH_AGAIN_S", 0.0)


@pytest.mark.usefixtures("watch_again_at_once")
def test_a_watched_actor_may_be_unreachable_for_a_while() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.watch(A)
        one.open["wait_for_failure"].set_exception(UNAVAILABLE)
        while len(one.called("wait_for_failure")) < 2:
            await asyncio.sleep(0)
        one.answers["f"] = 1
        assert await group.call_all([A], f) == {A: 1}

    run(test)


@pytest.mark.usefixtures("watch_again_at_once")
def test_the_error_for_an_unreachable_actor_includes_a_later_reason_from_ray() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.watch(A)
        asyncio.get_running_loop().call_later(0.01, one.die)
        one.answers["f"] = UNAVAILABLE
        await group.call_all([A], f)

    assert run_and_get_error(test) == "replica-0 died: It is dead."


def test_an_unreachable_actor_is_reported_if_ray_finds_no_reason(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(actor_group, "NODE_LOSS_S", 0.01)

    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        one.answers["f"] = UNAVAILABLE
        await group.call_all([A], f)

    assert run_and_get_error(test) == "replica-0 cannot be reached"


def test_a_watched_actor_that_stops_ends_the_run() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.watch(A)
        one.open["wait_for_failure"].set_result("ValueError: 3")
        await forever()

    assert run_and_get_error(test) == "replica-0 stopped: ValueError: 3"


def test_the_death_of_a_removed_actor_has_no_effect() -> None:
    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.watch(A)
        group.watch(B)
        del group.members[A]
        one.die()
        assert await group.call_all([B], f) == {B: None}
        new = Actor()
        group.members[A] = Member(new, "n1")
        group.watch(A)
        assert await group.call_all([A], f) == {A: None}
        assert new.called("f") == [[]]

    run(test)


def test_an_error_of_a_background_task_ends_the_run() -> None:
    async def fail() -> None:
        raise ClusterError("enough")

    async def test(group: ActorGroup, one: Actor, other: Actor) -> None:
        group.spawn(fail)
        await forever()

    assert run_and_get_error(test) == "enough"
