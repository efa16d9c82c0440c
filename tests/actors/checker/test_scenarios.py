"""Run whole systems under simulated faults, and check their safety and progress."""

import re
from collections.abc import Iterator
from itertools import accumulate, cycle

import pytest

from actors.checker import case_run
from actors.checker.scenarios import (
    SCENARIOS,
    SCENARIOS_IN_TURN,
    Case,
    extra_scenarios,
    run_case,
    set_up,
)
from actors.checker.violations import checker_of
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import Log
from actors.protocols.mencius.replicated_log import MenciusLog
from actors.protocols.messages import Message, Requests
from actors.protocols.paxos.paxos import Paxos
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.registry import replicated_protocols
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.payloads import Payloads
from actors.protocols.types import Instance, NodeId
from actors.simulation.trace import Event

SEEDS = 5
COVERED = (
    *("views started", "adversarial scenarios finished", "restarts"),
    *("snapshots installed", "payloads fetched"),
)


@pytest.mark.parametrize("protocol", replicated_protocols())
def test_every_protocol_passes_its_first_cases(protocol: str) -> None:
    for seed, scenario in enumerate(SCENARIOS_IN_TURN[:3]):
        case = Case(seed, protocol, 3, scenario)
        assert run_case(case).problems == [], case


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "raft", "mencius"])
def test_replicas_that_postpone_checkpoints_pass_all_checks(protocol, monkeypatch):
    postpone, decisions = DurableState.postpone_checkpoint, set()

    def record(journal, copied):
        is_postponed = postpone(journal, copied)
        decisions.add(is_postponed)
        return is_postponed

    monkeypatch.setattr(DurableState, "postpone_checkpoint", record)
    cases = (Case(seed, protocol, 3, "limits") for seed in range(40))
    for case in (case for case in cases if set_up(case)[0].config.crash_model == "full"):
        assert run_case(case).problems == [], case
        if decisions == {True, False}:
            break
    assert decisions == {True, False}


@pytest.mark.parametrize("scenario", [scenario for scenario in SCENARIOS if scenario != "all"])
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_three_replicas_pass_all_checks(protocol: str, scenario: str, fresh_seeds: range) -> None:
    for seed in (*range(SEEDS), *fresh_seeds):
        case = Case(seed, protocol, 3, scenario)
        assert run_case(case).problems == [], case


@pytest.mark.parametrize(
    "protocol", ["jpaxos", "spaxos", "pigpaxos", "mandator", "compartmentalized"]
)
@pytest.mark.long
def test_five_and_seven_replicas_pass_all_checks(protocol: str) -> None:
    for seed, (scenario, replicas) in enumerate(zip(SCENARIOS_IN_TURN, cycle((5, 7)))):
        case = Case(seed, protocol, replicas, scenario)
        assert run_case(case).problems == [], case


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
    violation, *_, error = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert error.startswith("error: replica-1, instance 5: KeyError: 'lost' (")
    assert violation.startswith("agreement: position ")


def test_missing_progress_names_what_clients_and_replicas_wait_for(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 1.0)
    monkeypatch.setattr(Paxos, "_record_votes", lambda *_: None)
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
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 1.0)
    expected = "liveness: hosts [1] do not answer a client in 1 s"
    assert run_case(Case(1, "spaxos", 3, "none")).problems == [expected]


def test_replicas_that_do_not_redirect_clients_are_reported(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ClientSessions, "redirect", lambda _self, _leader: None)
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 1.0)
    expected = "liveness: hosts [1, 2] do not answer a client in 1 s"
    assert run_case(Case(1, "jpaxos", 3, "none")).problems == [expected]


@pytest.mark.parametrize(
    ("protocol", "owner", "method", "gauge"),
    [
        ("jpaxos", Log, "truncate_to_size", "log_instances"),
        ("spaxos", Payloads, "prune", "stored_batches"),
    ],
)
def test_unbounded_storage_for_a_crashed_replica_is_reported(
    monkeypatch: pytest.MonkeyPatch, protocol: str, owner: type, method: str, gauge: str
) -> None:
    monkeypatch.setattr(owner, method, lambda *_: None)
    problems = run_case(Case(2, protocol, 3, "crash")).problems
    assert problems
    assert all(problem.startswith("memory: ") and gauge in problem for problem in problems)


@pytest.mark.parametrize("is_ordering", [True, False])
def test_a_backlog_is_a_leak_only_if_the_leader_does_not_order_it(
    monkeypatch: pytest.MonkeyPatch, *, is_ordering: bool
) -> None:
    """Retransmitted requests may keep a leader busy long after all clients have their replies."""
    backlog_s, now_s = 6.0, 0.0
    proposed: list[bytes] = []
    propose, on_timer, gauges = ReplicatedLog.propose, JPaxosReplica.on_timer, JPaxosReplica.gauges

    def note_proposal(self: ReplicatedLog, value: bytes, now: float) -> None:
        proposed.append(value)
        propose(self, value, now)

    def order_again(self: JPaxosReplica, name: str, now: float) -> None:
        nonlocal now_s
        now_s = now
        on_timer(self, name, now)
        if is_ordering and proposed and now < backlog_s and self.ordering.can_propose:
            propose(self.ordering, proposed[0], now)

    def with_backlog(self: JPaxosReplica) -> dict[str, float]:
        return {**gauges(self), "pending_requests": self.ordering.is_leader and now_s < backlog_s}

    monkeypatch.setattr(ReplicatedLog, "propose", note_proposal)
    monkeypatch.setattr(JPaxosReplica, "on_timer", order_again)
    monkeypatch.setattr(JPaxosReplica, "gauges", with_backlog)
    monkeypatch.setattr(case_run, "RECOVERY_DEADLINE_S", 1.0)
    problems = run_case(Case(1, "jpaxos", 3, "none")).problems
    assert [problem.split(":")[0] for problem in problems] == ([] if is_ordering else ["memory"])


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


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["raft", "mencius"])
def test_the_extra_scenarios_of_a_protocol_raise_no_false_alarm(protocol: str) -> None:
    for seed, scenario in enumerate(extra_scenarios(protocol)):
        case = Case(seed, protocol, 5, scenario)
        assert run_case(case).problems == [], case


def test_an_owner_that_is_revoked_while_idle_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    on_heartbeat = MenciusLog._on_heartbeat

    def revoke_late(self: MenciusLog, now: float) -> None:
        on_heartbeat(self, now)
        if self._me == 1 and 12.0 <= now < 12.5:
            self.suspect_owner(now)

    monkeypatch.setattr(MenciusLog, "_on_heartbeat", revoke_late)
    problems = run_case(Case(1, "mencius", 3, "idle")).problems
    assert {*map(checker_of, problems)} == {"leadership"}
