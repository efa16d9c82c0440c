"""The proof of a failing case contains the event that caused it, and nothing false."""

import re
from collections.abc import Iterable, Iterator
from itertools import islice

import pytest

from actors.checker import case_run
from actors.checker.monitor import LogStep
from actors.checker.mutant import Mutant, cases
from actors.checker.mutants import groups, mencius, raft, restarts
from actors.checker.proofs import facts_of_wrong_step
from actors.checker.scenarios import Case, run_case
from actors.checker.violations import Fact, checker_of, proof_of
from actors.protocols.groups.replica import GroupedReplica
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AnyRecord,
    DurableState,
    SkipRecord,
)
from actors.protocols.messages import Message
from actors.protocols.types import NodeId
from actors.simulation.trace import Event
from experiments.extras.checking.evidence import with_causes

SEEDS_MAX = 200
REWRITE = DurableState.rewrite


def failures(mutant: Mutant, checker: str) -> Iterator[tuple[str, list[Event]]]:
    """Yield the worst violation and the trace of each case in which this checker finds it."""
    for case in islice(cases(mutant), SEEDS_MAX):
        trace: list[Event] = []
        with mutant.patched():
            problems = run_case(case, trace.append).problems
        if problems and checker_of(problems[0]) == checker:
            yield problems[0], trace


def about(word: str, violation: str) -> list[Fact]:
    return [fact for fact in proof_of(violation) if word in fact.text]


def times_of(verb: str, fact: Fact, trace: Iterable[Event]) -> list[float]:
    """Return when the trace has such events at the host of a fact."""
    assert fact.host is not None
    address = NodeId("replica", fact.host)
    return [event.time_s for event in trace if (event.verb, event.address) == (verb, address)]


def test_a_suggestion_in_a_skipped_instance_is_proven_by_the_skip() -> None:
    violation, trace = next(failures(mencius.skips_not_replayed, "specification"))
    (skip,), suggestion = about("skips", violation), proof_of(violation)[-1]
    (crashed_s,) = times_of("crash", skip, trace)
    assert skip.host == suggestion.host
    assert skip.at_s <= crashed_s < suggestion.at_s


@pytest.mark.parametrize("record", [SkipRecord(3, 9), AcceptNoOpsRecord(1, 3, 9)])
def test_the_end_of_a_range_of_instances_is_not_said_to_belong_to_it(record: AnyRecord) -> None:
    (fact,) = facts_of_wrong_step([LogStep(at_s=0.0, host=0, record=record)], "", replicas=3)
    assert "below 9" in fact.text


def test_no_replica_of_mencius_is_said_to_restart_without_its_votes() -> None:
    violation, _ = next(failures(mencius.fill_not_replayed, "specification"))
    assert about("no-ops", violation)
    assert not about("restarts", violation)


def without_fills(self: DurableState, records: Iterable[AnyRecord]) -> None:
    REWRITE(self, [record for record in records if not isinstance(record, AcceptNoOpsRecord)])


@pytest.mark.parametrize(
    "mutant",
    [
        restarts.checkpoint_without_last_vote,
        Mutant(REWRITE, ("checkpoints",), ("mencius",), (3,), without_fills),
    ],
    ids=lambda mutant: mutant.name,
)
def test_a_lost_vote_is_proven_by_the_restart_from_its_checkpoint(mutant: Mutant) -> None:
    violation, trace = next(failures(mutant, "specification"))
    restart, *_ = about("checkpoint", violation)
    assert restart.at_s in times_of("start", restart, trace)[1:]


def test_a_wrong_state_is_proven_by_the_snapshot_that_was_installed() -> None:
    violation, trace = next(failures(restarts.snapshot_short_of_a_key, "state"))
    shown = with_causes(proof_of(violation), trace)
    assert about("snapshot", violation) or about("checkpoint", violation)
    assert len(shown) > len(proof_of(violation))


@pytest.mark.long
def test_an_exception_in_a_group_is_proven_by_the_snapshots_of_its_host() -> None:
    violation, _ = next(failures(groups.checkpoint_of_the_host, "error"))
    *snapshots, exception = proof_of(violation)
    assert "group " in violation
    assert {fact.host for fact in snapshots} == {exception.host}


@pytest.mark.system
def test_the_steps_of_a_group_are_events_of_its_hosts() -> None:
    trace: list[Event] = []
    with raft.idle_leader_replaced.patched():
        cases = (Case(seed, "raft", 5, "idle") for seed in range(20))
        case = next(each for each in cases if "group 1" in str(run_case(each).problems))
        problems = run_case(case, trace.append).problems
    assert any("group 1" in violation for violation in problems)
    for violation in problems:
        step = proof_of(violation)[-1]
        # With a journal, a vote counts once it is synced.
        assert step.at_s in times_of("receive", step, trace) + times_of("sync", step, trace)
        assert f"host {step.host} " in violation


def test_a_stall_with_groups_shows_the_views_of_the_stalled_group(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 1.0)
    deliver = GroupedReplica._deliver

    def ignore_requests(
        self: GroupedReplica, group: int, sender: NodeId, message: Message, now: float
    ) -> None:
        if group != 1 or sender.role == "replica":
            deliver(self, group, sender, message, now)

    monkeypatch.setattr(GroupedReplica, "_deliver", ignore_requests)
    violation, *_ = run_case(Case(1, "jpaxos", 3, "balancing")).problems
    assert {*re.findall(r"group (\d+) in view", violation)} == {"1"}
    assert about("group 1", violation) == [*proof_of(violation)] != []
