"""Run whole systems under simulated faults, and check their safety and progress."""

import re
from collections.abc import Iterator
from itertools import accumulate, cycle

import pytest

from actors.checker import scenarios
from actors.checker.scenarios import SCENARIOS, SCENARIOS_IN_TURN, Case, run_case
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import Log
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.messages import Message, Requests
from actors.protocols.paxos.paxos import Paxos
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.types import Instance, NodeId
from actors.simulation.trace import Event

pytestmark = pytest.mark.slow

SEEDS = 5
COVERED = (
    *("views started", "adversarial scenarios finished", "restarts"),
    *("snapshots installed", "payloads fetched"),
)


@pytest.mark.parametrize("scenario", [scenario for scenario in SCENARIOS if scenario != "all"])
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_three_replicas_pass_all_checks(protocol: str, scenario: str) -> None:
    for seed in range(SEEDS):
        case = Case(seed, protocol, 3, scenario)
        assert run_case(case).problems == [], case


@pytest.mark.parametrize(
    "protocol", ["jpaxos", "spaxos", "pigpaxos", "mandator", "compartmentalized"]
)
def test_five_and_seven_replicas_pass_all_checks(protocol: str) -> None:
    for seed, (scenario, replicas) in enumerate(zip(SCENARIOS_IN_TURN, cycle((5, 7)))):
        case = Case(seed, protocol, replicas, scenario)
        assert run_case(case).problems == [], case


def test_a_superseded_leader_opens_no_instance() -> None:
    """It had installed a snapshot with decisions of a later leader that it did not know of."""
    assert run_case(Case(181, "spaxos", 3, "all")).problems == []


def test_a_leader_that_installs_a_snapshot_answers_the_skipped_requests() -> None:
    assert run_case(Case(1, "jpaxos", 3, "full")).problems == []


@pytest.mark.parametrize(
    "seed",
    [
        *(1002379, 1008502, 1015494, 1020977, 1022223, 1028877),
        *(1034689, 1042186, 1044480, 1058353, 1058920, 1059052),
    ],
)
def test_a_decision_lost_in_a_crash_before_it_was_stored_does_not_count(seed: int) -> None:
    """The history recorded it too early, so that a later decision looked like a second one."""
    assert run_case(Case(seed, "jpaxos", 3, "all")).problems == []


@pytest.mark.parametrize(
    ("protocol", "scenario", "seed"),
    [
        ("spaxos", "views", 4502),  # The first one that was found.
        *(("jpaxos", "snapshots", seed) for seed in (1, 146, 156)),
        *(("spaxos", "snapshots", seed) for seed in (7, 23, 26)),
    ],
)
def test_a_leader_that_installs_a_snapshot_of_a_later_view_stops_leading(
    protocol: str, scenario: str, seed: int
) -> None:
    """It used to announce, in its old view, that the values accepted there were decided.

    Later changes made some of these seeds other cases. The mutant `snapshot-without-view` has this
    bug, and the tests of mutants show that it is found.
    """
    assert run_case(Case(seed, protocol, 5, scenario)).problems == []


def test_a_replica_that_crashed_before_sending_anything_may_start_as_new() -> None:
    """It had promised a view, but crashed before it stored its start or sent a message."""
    assert run_case(Case(5004321, "spaxos", 3, "plots-epoch")).problems == []


@pytest.mark.parametrize(
    ("protocol", "scenario", "seed"), [("jpaxos", "full", 40037974), ("spaxos", "tight", 40012585)]
)
def test_a_run_may_end_before_the_last_vote_is_stored(
    protocol: str, scenario: str, seed: int
) -> None:
    """The vote was missing in the history, but the decision that it led to was there."""
    assert run_case(Case(seed, protocol, 3, scenario)).problems == []


def test_a_backlog_of_repeated_requests_is_not_reported_as_a_leak() -> None:
    """A leader that admits four at a time still ordered them 10 s after the clients had stopped."""
    assert run_case(Case(6108, "jpaxos", 7, "tight")).problems == []


def test_an_instance_may_stay_undecided_if_nobody_writes_any_more() -> None:
    """Its leader had given it up. It was reported as a leak."""
    assert run_case(Case(40060409, "spaxos", 3, "reads")).problems == []


def test_a_leader_that_restarts_during_a_lease_waits_for_its_end() -> None:
    """It set the same timer again and again, and did nothing else."""
    assert run_case(Case(8435, "jpaxos", 7, "reads")).problems == []


def test_hosts_are_not_asked_again_before_they_can_reply() -> None:
    """Each host admits one request at a time. Repeated ones kept the new ones waiting for ever."""
    assert run_case(Case(100001066, "mandator", 7, "tight")).problems == []


def test_two_isolated_leaders_find_each_other() -> None:
    """The third replica was down. Both stayed silent for ever, as neither reached a majority."""
    assert run_case(Case(5027103, "jpaxos", 3, "all")).problems == []


def test_a_recovering_replica_offers_no_snapshot() -> None:
    """It cannot send one. A candidate requested it for ever, and never asked another replica."""
    assert run_case(Case(1028112, "spaxos", 3, "plots-epoch")).problems == []


def test_an_isolated_candidate_is_suspected() -> None:
    """It resent `Prepare` for ever, and other replicas counted that as a sign of a leader."""
    assert run_case(Case(2157, "jpaxos", 5, "isolated")).problems == []


def test_a_candidate_that_receives_nothing_does_not_stop_the_others() -> None:
    """It lags, and its queries looked like those of a leader."""
    assert run_case(Case(30019484, "spaxos", 3, "isolated")).problems == []


def test_a_candidate_does_not_reply_while_the_leader_reads_by_a_lease() -> None:
    """The candidate knew of a decision before the leader, which then gave an old answer."""
    assert run_case(Case(100003274, "pigpaxos", 3, "reads")).problems == []


def test_a_restarted_replica_ignores_decisions_that_it_requested_before_the_crash() -> None:
    """They would leave a gap in the log of Raft."""
    assert run_case(Case(142, "raft", 3, "tight")).problems == []


def test_a_replica_of_raft_may_note_a_decision_after_it_was_truncated_elsewhere() -> None:
    """All others have executed the first entry, so the log no longer shows its decision."""
    assert run_case(Case(301066, "sraft", 3, "forgotten")).problems == []


@pytest.mark.parametrize(("seed", "replicas"), [(400080, 5), (400542, 7)])
def test_a_replica_of_raft_follows_its_old_leader_until_it_hears_of_the_next(
    seed: int, replicas: int
) -> None:
    """Its entries may differ from those that the next leader has decided."""
    assert run_case(Case(seed, "raft", replicas, "snapshots")).problems == []


def test_a_new_leader_of_raft_drops_no_decided_entry_on_its_way_to_the_newest_log() -> None:
    assert run_case(Case(1004704, "raft", 5, "views")).problems == []


def test_relays_of_raft_vote_for_entries_that_came_too_early() -> None:
    assert run_case(Case(93, "pigraft", 5, "snapshots")).problems == []


@pytest.mark.parametrize(("protocol", "seed"), [("pigpaxos", 70000091), ("spaxos", 70000001)])
def test_lost_proposals_do_not_delay_the_next_retransmission(protocol: str, seed: int) -> None:
    """Each loss once made the average round trip longer, until the leader resent nothing."""
    assert run_case(Case(seed, protocol, 5, "tight")).problems == []


def test_a_replica_gets_a_snapshot_although_each_answer_takes_longer_than_all_attempts() -> None:
    assert run_case(Case(163, "jpaxos", 5, "links")).problems == []


def test_a_leader_may_propose_right_after_it_has_told_the_end_of_its_log() -> None:
    """After a pause, both happen in one step."""
    assert run_case(Case(2003939, "compartmentalized", 7, "reads")).problems == []


@pytest.mark.parametrize(("seed", "replicas"), [(2008141, 7), (4000194, 7), (4000924, 5)])
def test_a_leader_with_slow_links_does_not_wait_long_to_send_again(
    seed: int, replicas: int
) -> None:
    """All cuts had healed, but its next copies were due 10 s later."""
    assert run_case(Case(seed, "pigraft", replicas, "links")).problems == []


@pytest.mark.parametrize(("protocol", "seed"), [("spaxos", 2003037), ("sraft", 2002491)])
def test_batches_lost_in_an_outage_are_fetched_soon(protocol: str, seed: int) -> None:
    """Also if the same host loses some in each of many outages."""
    assert run_case(Case(seed, protocol, 5, "outages")).problems == []


def test_an_error_names_its_replica_and_instance_and_the_history_is_still_checked(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Replica 1 leaves out instance 3, and fails in instance 5."""
    take_decided = ReplicatedLog.take_decided

    def take_some(self: ReplicatedLog) -> Iterator[tuple[Instance, bytes]]:
        for instance, value in take_decided(self):
            if instance == 5 and self._me == 1:
                raise KeyError("lost")
            if instance != 3 or self._me != 1:
                yield instance, value

    monkeypatch.setattr(ReplicatedLog, "take_decided", take_some)
    error, violation, *_ = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert error.startswith("error: replica-1, instance 5: KeyError: 'lost' (")
    assert violation.startswith("agreement: position ")


def test_missing_progress_names_what_clients_and_replicas_wait_for(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(scenarios, "RECOVERY_DEADLINE_S", 1.0)
    monkeypatch.setattr(Paxos, "_decide", lambda *_: None)
    problems = run_case(Case(1, "jpaxos", 3, "none")).problems
    stuck = [problem for problem in problems if "client 0 has 0 requests acknowledged" in problem]
    assert re.search(r": request 1 of client 0 and \d+ more unanswered; replica 0 in ", *stuck)
    assert "replica 2 in view 0 awaits instance 0 after 0 batches" in stuck[0]


def test_a_coordinator_that_ignores_clients_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its clients still make progress, because they switch to other hosts."""
    on_message = SPaxosCoordinator.on_message

    def ignore_clients(
        self: SPaxosCoordinator, sender: NodeId, message: Message, now: float
    ) -> None:
        if self._me != 1 or not isinstance(message, Requests):
            on_message(self, sender, message, now)

    monkeypatch.setattr(SPaxosCoordinator, "on_message", ignore_clients)
    monkeypatch.setattr(scenarios, "RECOVERY_DEADLINE_S", 1.0)
    expected = "liveness: hosts [1] do not answer a client in 1 s"
    assert run_case(Case(1, "spaxos", 3, "none")).problems == [expected]


def test_replicas_that_do_not_redirect_clients_are_reported(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ClientSessions, "redirect", lambda _self, _leader: None)
    monkeypatch.setattr(scenarios, "RECOVERY_DEADLINE_S", 1.0)
    expected = "liveness: hosts [1, 2] do not answer a client in 1 s"
    assert run_case(Case(1, "jpaxos", 3, "none")).problems == [expected]


@pytest.mark.parametrize(
    ("protocol", "owner", "method", "gauge"),
    [
        ("jpaxos", Log, "truncate_to_size", "log_instances"),
        ("spaxos", Dissemination, "_prune", "stored_batches"),
    ],
)
def test_unbounded_storage_for_a_crashed_replica_is_reported(
    monkeypatch: pytest.MonkeyPatch, protocol: str, owner: type, method: str, gauge: str
) -> None:
    monkeypatch.setattr(owner, method, lambda *_: None)
    problems = run_case(Case(2, protocol, 3, "crash")).problems
    assert problems
    assert all(problem.startswith("memory: ") and gauge in problem for problem in problems)


def test_skipped_faults_do_not_happen() -> None:
    case = Case(3, "spaxos", 3, "epoch")
    faults = run_case(case).faults
    assert any(words.startswith("crash") for words in faults)
    seen: list[Event] = []
    run_case(case._replace(skipped_faults=frozenset(range(len(faults)))), seen.append)
    assert not any(event.verb in ("crash", "cut", "suspect") for event in seen)


def test_the_scenarios_cover_restarts_snapshots_and_attacks() -> None:
    """Otherwise the tests above would prove nothing."""
    found = accumulate(run_case(Case(seed, "spaxos", 3, "all")).coverage for seed in range(40))
    assert any(all(coverage[what] for what in COVERED) for coverage in found)


def test_some_attacks_cause_ids_to_be_ordered_twice() -> None:
    runs = (run_case(Case(seed, "spaxos", 3, "plots")) for seed in range(19, 60))
    assert any(outcome.coverage["ids ordered twice"] for outcome in runs)


def test_a_lease_counts_only_if_the_replica_could_send_it_before_it_crashed() -> None:
    """It was the first incarnation, of which nothing was on disk, so nothing had left."""
    assert run_case(Case(2048963, "multipaxos", 7, "reads")).problems == []


def test_a_lease_counts_if_the_replica_forgets_that_it_was_up_before(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Whether it has sent anything is up to the simulator, not to the code under test."""
    monkeypatch.setattr(DurableState, "start", lambda _: None)
    problems = run_case(Case(127, "jpaxos", 3, "reads")).problems
    assert any("has granted a lease to another one" in problem for problem in problems)


def test_a_deposed_leader_may_keep_the_instances_that_it_had_opened() -> None:
    assert run_case(Case(14798, "mandator", 5, "views")).problems == []
