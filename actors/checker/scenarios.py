"""Deterministic simulation testing: a system, its network and its faults, all drawn from one seed.

During the faults, messages are lost, duplicated and reordered. Hosts crash, restart, pause, lose
their links, and are falsely suspected. Then the network recovers and hosts restart if they may.
After that every client must get replies, all replicas must execute the same, and no checker may
find a violation.

Skipping faults (`Case.skipped_faults`) does not change the others, so a failing case can be reduced
fault by fault.
"""

import random
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain, product
from typing import NamedTuple, cast

from actors.checker.checkers import availability, check_all, leadership, liveness
from actors.checker.faults import FAULTS_S, FaultScheduler
from actors.checker.groups import GroupsRecorder, partition
from actors.checker.history import History, RecordedClients, Recorder
from actors.checker.memory import memory
from actors.checker.nemesis import CATALOGUE, FaultGenerator
from actors.checker.proofs import completed, explained, snapshots, stall
from actors.checker.redundancy import await_catch_up
from actors.checker.restores import JournalInspector
from actors.checker.settings import draw_config
from actors.checker.violations import Fact, Violation, checker_of, proof_of, worst_first
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.groups.replica import GroupedReplica
from actors.protocols.node import Node
from actors.protocols.registry import PROTOCOLS
from actors.protocols.status import status_of
from actors.protocols.types import NodeId, ReplicaId, describe_error
from actors.protocols.verdict.safety_check import check_agreement
from actors.services.registry import SERVICES
from actors.simulation.process import Process
from actors.simulation.recording import Recording
from actors.simulation.simulator import Simulator, gc_disabled
from actors.simulation.system import System
from actors.simulation.trace import Log

RECOVERY_DEADLINE_S = 10.0
"""Virtual time that a system has to recover after the faults. The longest seen is 2 s."""
LEADER_TIMEOUTS = 4
"""Timeouts after which a quorum must have a new leader."""
RANDOM_LEADER_TIMEOUTS = 40
"""Timeouts after which a quorum must have a new leader if votes can split.

On the slowest network, a third of the terms have no leader.
"""
GAP_TIMEOUTS = 0.9
"""The longest time without a reply of an undisturbed leader, in timeouts.

It is less than the whole timeout for which a failed transfer of the leadership stops Raft.
"""
PROGRESS = 2
"""Number of replies that each client must get after the faults."""
ANSWER_S = 0.2
"""How long a client waits for the reply of a host before it retransmits its request."""
STEP_S = 0.02
SOUND_DELAY_S = 0.001
REQUESTS = 50

SCENARIOS = {
    "all": "All scenarios below except none, in turn.",
    **{
        name: (scenario.faults.__doc__ or "").partition("\n")[0]
        for name, scenario in CATALOGUE.items()
    },
}
"""The description of each kind of faults, by name."""

SCENARIOS_IN_TURN = (
    *(name for name, scenario in CATALOGUE.items() if name != "none" and not scenario.extra_for),
    "plots-epoch",  # It needs more cases than others to find a bug.
)

_ADVERSARIAL = ("plots", "plots-epoch", "plots-full")
_DRAWN = ("network", "views", "crash", "epoch", "full", "slow", "plots")
"""Scenarios that a case of `all` draws from."""


def extra_scenarios(protocol: str) -> list[str]:
    """Return the scenarios that the last seed of each rotation runs in addition to its own."""
    declaration = PROTOCOLS.find(protocol)
    kinds = ["all", declaration.specification or "raft"]  # It may use Raft's log undeclared.
    if declaration.can_form_groups:
        kinds.append("groups")
    if declaration.specification == "paxos" and declaration.orders_ids:
        kinds.append("paxos with ids")
    return [name for name, scenario in CATALOGUE.items() if scenario.extra_for in kinds]


def sizes_in_turn(seed: int) -> tuple[int, int]:
    """Return two numbers of replicas to check a seed with.

    Systems of 7 take twice as long as others, but only their grids are not square.
    """
    rotation = seed // len(SCENARIOS_IN_TURN)
    if rotation % 8 == 1:
        return 3, 7
    return 3, 5


class Case(NamedTuple):
    """One simulated run of the checker. Equal cases produce exactly the same events."""

    seed: int
    """The seed from which all random choices follow, such as faults and delays."""
    protocol: str
    """The name of the protocol under test."""
    replicas: int = 3
    """The number of replicas."""
    scenario: str = "all"
    """The kind of faults to inject, as `paxoscope check --faults` names it."""
    requests: int = REQUESTS
    """The number of requests, as `paxoscope check --requests` gives it."""
    skipped_faults: frozenset[int] = frozenset()
    """The numbers of the faults that are left out, to find the fewest that cause a failure."""

    @property
    def has_groups(self) -> bool:
        """Whether the case runs several groups (Multi-Raft) instead of a single log."""
        draws_groups = self.scenario in CATALOGUE and "groups" in CATALOGUE[self.scenario].settings
        return draws_groups and PROTOCOLS.find(self.protocol).can_form_groups


class Outcome(NamedTuple):
    """Result of a case."""

    problems: list[str]
    """Violations, one line each, the worst first. Empty if the case passed."""
    faults: list[str]
    """Descriptions of the faults, by number."""
    coverage: Counter[str]


@gc_disabled()
def run_case(case: Case, log: Log | None = None, recording: Recording | None = None) -> Outcome:
    """Run a case and check its history."""
    try:
        run = _Run(case, log, recording)
    except Exception as error:  # A replica cannot be created.
        return Outcome([_failure(error, case.protocol)], [], Counter())
    try:
        problems = run.with_stall(list(run.problems()))
    except Exception as error:
        problems = run.ended_by(error)
    return Outcome(worst_first(problems), run.faults(), run.coverage())


def _failure(error: Exception, protocol: str, at_s: float = 0.0) -> str:
    """Describe an error, with its node, group, instance and place in the protocol's file."""
    node = group = instance = None
    for frame, _ in traceback.walk_tb(error.__traceback__):  # The innermost one counts.
        names = frame.f_locals
        for value in map(names.get, ("process", "receiver", "address")):
            address = value.address if isinstance(value, Process) else value
            node = address if isinstance(address, NodeId) else node
        if frame.f_globals["__name__"] == GroupedReplica.__module__ and "group" in names:
            group = getattr(names["group"], "number", names["group"])
        instance = names.get("instance", getattr(names.get("message"), "instance", instance))
    parts = {"": node, "group ": group, "instance ": instance}
    place = ", ".join(f"{name}{part}" for name, part in parts.items() if part is not None)
    line = f"error: {place or 'the simulation'}: {describe_error(error, f'{protocol}.py')}"
    if node is None or node.role != "replica":
        return line
    return Violation(line, [Fact(at_s, f"replica {node.number} raises the exception", node.number)])


class _Run:
    def __init__(self, case: Case, log: Log | None, recording: Recording | None) -> None:
        self._case = case
        # Seed 7 is a different case for each protocol and number of replicas.
        rng = random.Random(f"{case.seed} {case.protocol} {case.replicas} {case.scenario}")  # noqa: S311 - reproducible by design.
        name = rng.choice(_DRAWN) if case.scenario == "all" else case.scenario
        if case.scenario == "all" and name == "plots":
            name = rng.choice(_ADVERSARIAL)
        self._scenario = scenario = CATALOGUE[name]
        self._config = draw_config(case.seed, case.protocol, case.replicas, scenario.settings, rng)
        encoded = case.seed % 16 == 0 or scenario.is_encoded
        frame_bytes_max = self._config.frame_bytes_max if encoded else None
        self._world = Simulator(
            case.seed,
            scenario.network(rng),
            log,
            frame_bytes_max,
            recording=recording,
            messages=PROTOCOLS.find(case.protocol).messages,
        )
        recorder_type = Recorder if self._config.group_count == 1 else GroupsRecorder
        self._recorder = recorder_type(self._config, lambda: self._world.now)
        self._system = System(self._config, world=self._world, recorder=self._recorder)
        self._hosts = range(case.replicas)
        self._nemesis = FaultGenerator(self._system, name, rng)
        self._fault_scheduler = FaultScheduler(self._world, self._nemesis.faults)
        self._fault_scheduler.begin(case.skipped_faults)
        self._inspector = JournalInspector(self._system)
        self._inspector.begin()

    # --- Running ---

    def faults(self) -> list[str]:
        return [fault.description for fault in self._fault_scheduler.faults]

    def problems(self) -> Iterator[str]:
        self._world.run(self._nemesis.faults_s)
        self._world.wait(self._have_faults_ended, FAULTS_S, STEP_S)
        self._heal()
        if self._scenario.awaits_catch_up:
            yield from await_catch_up(self._system, RECOVERY_DEADLINE_S)
        healed_at_s = self._world.now
        if self._scenario.awaits_leader:
            yield from self._late_leader()
            if self._nemesis.can_split_votes:
                healed_at_s = self._world.now
        self._nemesis.isolate()
        # Ignore replies that were sent before the network recovered.
        expect_answers = partial(self._recorder.silent.update, self._hosts)
        self._world.schedule(healed_at_s + STEP_S, expect_answers)
        awaited = "" if self._wait_for_progress() else f": {self._unsettled()}"
        if self._scenario.awaits_leader and not awaited:
            self._system.cut(leader := self._system.leader)
            yield from self._late_leader(instead_of=leader)
        self._system.reconnect()
        # A stalled case has failed already, and its retransmissions take long to simulate.
        deadline_s = RECOVERY_DEADLINE_S / (10 if awaited else 1)
        if not self._world.wait(lambda: not self._recovering, deadline_s, STEP_S):
            yield f"liveness: a replica does not rejoin: {self._unsettled()}"
        if not (has_settled := self._system.settle(deadline_s)):
            yield f"liveness: requests stay unanswered or replicas lag: {self._unsettled()}"
        elif silent := self._silent_hosts():
            yield f"liveness: hosts {silent} do not answer a client in {RECOVERY_DEADLINE_S:g} s"
        else:
            yield from self._excess()
        settled = self._system.replicas.keys() - self._recovering
        # A replica that lags in a stalled system has lost nothing yet, so it violates no safety.
        histories = self._recorder.histories(settled, may_lag=not has_settled)
        whole = histories[0] if len(histories) == 1 else self._recorder.history()
        clients = range(self._config.clients)
        stuck = liveness(whole, clients, healed_at_s, RECOVERY_DEADLINE_S, PROGRESS)
        yield from (f"{problem}{awaited}" for problem in stuck)
        yield from self._judge(histories)
        system = self._system
        verdict = system.verdict() if has_settled else check_agreement(system.execution_summaries())
        if verdict != "ok":
            yield f"verdict: {verdict}"

    def with_stall(self, problems: list[str]) -> list[str]:
        """Return the problems of the run, those of liveness with the events where it stops."""
        if "liveness" not in map(checker_of, problems):
            return problems
        histories = self._recorder.histories()
        proof = [fact for history in histories for fact in explained(history, stall(history))]
        return [Violation(p, proof) if checker_of(p) == "liveness" else p for p in problems]

    def ended_by(self, error: Exception) -> list[str]:
        """Return the error that has ended the run, and the violations in its history."""
        failure = _failure(error, self._case.protocol, self._world.now)
        try:
            histories, proof = self._recorder.histories(), proof_of(failure)
            earlier = (snapshots(history, proof) for history in histories)
            return [Violation(failure, chain(*earlier, proof)), *self._judge(histories)]
        except Exception as another:
            return [failure, _failure(another, self._case.protocol)]

    def _judge(self, histories: Sequence[History]) -> Iterator[str]:
        """Yield the violations in the history of each group, and those noted during the run."""
        if len(histories) > 1:
            workload = SERVICES.find(self._config.service).workload(self._config)
            yield from partition(histories, workload)
        for history in histories:
            replaced = leadership(history, *self._nemesis.leader_stays_s)
            yield from (completed(history, each) for each in check_all(history) + replaced)
        whole = histories[0] if len(histories) == 1 else self._recorder.history()
        gap_s = GAP_TIMEOUTS * self._config.suspect_timeout_ms / 1e3
        yield from availability(whole, *self._nemesis.service_stays_s, gap_s)
        yield from self._inspector.violations
        yield from self._recorder.violations

    def _have_faults_ended(self) -> bool:
        half = self._case.requests / 2
        return self._system.completed >= half and not self._fault_scheduler.has_attacks_left

    def _heal(self) -> None:
        self._fault_scheduler.end()
        self._world.network.heal()
        self._world.network.delay_max_s = max(SOUND_DELAY_S, self._world.network.delay_min_s)
        self._world.release_held()
        self._world.log_event("heal")
        for host in self._hosts:
            self._system.resume(host)
            self._system.slow_down(host, 0.0)
            if self._system.can_restart(host):
                self._system.restart(host)

    def _late_leader(self, instead_of: ReplicaId | None = None) -> Iterator[str]:
        """Wait for a leader. However long the faults have lasted, it needs a few timeouts."""
        if not self._system.has_leader:
            return

        def is_led() -> bool:
            leader = self._system.leader
            return leader != instead_of and self._system.statuses[leader].is_leader

        can_split = self._nemesis.can_split_votes
        timeouts = RANDOM_LEADER_TIMEOUTS if can_split else LEADER_TIMEOUTS
        bound_s = timeouts * self._config.suspect_timeout_ms / 1e3
        if not self._world.wait(is_led, bound_s, STEP_S):
            yield f"liveness: no leader after {bound_s:g} s: {self._unsettled()}"

    def _wait_for_progress(self) -> bool:
        """Wait until each client has its replies. Clients then stop. Return whether they do."""
        # One more, because a reply that has just arrived may not be counted yet.
        goals = self._system.acknowledged + PROGRESS + 1
        for client_actor in self._system.clients:
            cast(RecordedClients, client_actor).end_after(goals)
        return self._world.wait(
            lambda: all(self._system.acknowledged >= goals), RECOVERY_DEADLINE_S, STEP_S
        )

    @property
    def _recovering(self) -> list[ReplicaId]:
        return [host for host, status in self._system.statuses.items() if status.is_recovering]

    @property
    def _recovered(self) -> list[ReplicaId]:
        return list(filter(self._system.has_recovered, self._hosts))

    @property
    def _crashes(self) -> int:
        return self._nemesis.restarts + len(self._hosts) - len(self._recovered)

    def _silent_hosts(self) -> list[ReplicaId]:
        """Send a request to each host that has not served a client. Return those without reply."""
        silent = self._recorder.silent
        clients = cast(RecordedClients, self._system.clients[0])
        silent.intersection_update(self._recovered, clients.hosts_of_last_requests())
        end = self._world.now + RECOVERY_DEADLINE_S
        while silent and self._world.now < end:
            clients.ask_again(silent)
            self._world.perform(NodeId("client_actor", 0))
            self._world.run(ANSWER_S, lambda: not silent)
        self._system.settle(RECOVERY_DEADLINE_S)
        return sorted(silent)

    def _excess(self) -> list[str]:
        """Return the hosts that store too much at the end. Pruning takes a few heartbeats."""
        end = self._world.now + RECOVERY_DEADLINE_S
        last = self._world.now + 10 * RECOVERY_DEADLINE_S  # A wrong protocol may never stop.
        crashes = self._crashes
        decided = 0
        while excess := memory(self._nodes(), self._config, crashes):
            statuses = self._system.statuses.values()
            if (now_decided := max((each.decided for each in statuses), default=0)) > decided:
                # Repeated requests from the queue are still being ordered.
                decided, end = now_decided, min(last, self._world.now + RECOVERY_DEADLINE_S)
            if self._world.now >= end:
                break
            self._world.run(STEP_S)
        return excess

    def _nodes(self) -> dict[NodeId, Node]:
        """Return all nodes on hosts that are up."""
        addresses = chain.from_iterable(map(self._system.nodes_of, self._recovered))
        return {address: self._world.nodes[address] for address in addresses}

    def _unsettled(self) -> str:
        """Describe what the clients and the replicas wait for."""
        calls = self._recorder.history().calls
        waiting = [str(request) for request, call in calls.items() if call.replied is None]
        more = f" and {len(waiting) - 1} more" if len(waiting) > 1 else ""
        parts = [f"{waiting[0]}{more} unanswered"] if waiting else []
        histories = self._recorder.histories()
        stalled = [group for group, history in enumerate(histories) if stall(history)]
        for group, host in product(stalled or range(len(histories)), self._system.replicas):
            if replica := replicas_by_group(self._system.replicas[host]).get(group):
                status, executed = status_of(replica), replica.executor.batches
                name = f"host {host} of group {group}" if len(histories) > 1 else f"replica {host}"
                view = "" if status.leader is None else f" in view {status.view}"
                part = f"{name}{view} awaits instance {status.decided} after {executed} batches"
                parts.append(f"{part}, recovering" if status.is_recovering else part)
        for address, batches in self._system.unstable_batches().items():
            if batches:
                parts.append(f"{address} has {batches} unstable batches")
        return "; ".join(parts)

    def coverage(self) -> Counter[str]:
        found: Counter[str] = Counter(requests=self._system.completed)
        for replica in self._system.replicas.values():
            counts = replica.counts()
            found["snapshots installed"] += int(counts.get("snapshots_installed", 0))
            found["payloads fetched"] += int(counts.get("payloads_fetched", 0))
            found["views started"] += int(counts.get("views_begun", 0))
            found["ids ordered twice"] += int(counts.get("ids_repeated", 0))
        found["local reads"] = int(self._system.reads.sum())
        found["cases with groups"] = int(self._case.has_groups)
        found["restarts"] = self._nemesis.restarts
        found["crashes"] = self._crashes
        finished = self._fault_scheduler.attacks_finished
        found["adversarial scenarios finished"] = int(finished)
        as_planned = finished and self._fault_scheduler.went_as_planned
        found["adversarial scenarios as planned"] = int(as_planned)
        retried = sum(clients.counts()["retried"] for clients in self._system.clients)
        found["requests retried"] = int(retried)
        return found
