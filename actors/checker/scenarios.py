"""Deterministic simulation testing: a system, its network and its faults, all drawn from one seed.

During the faults, messages are lost, duplicated and reordered. Hosts crash, restart, pause, lose
their links, and are falsely suspected. Then the network recovers and hosts restart if they may.
After that every client must get replies, all replicas must execute the same, and no checker may
find a violation.

Skipping faults (`Case.skipped_faults`) does not change the others, so a failing case can be reduced
fault by fault.

A `Case` names one such run, and `run_case` executes it. Its scenario comes from the `CATALOGUE` of
`nemesis`. `paxoscope check` lets consecutive seeds cycle through the general scenarios. That cycle
is called the *rotation*.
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
from actors.checker.memory import memory, memory_during_fault
from actors.checker.nemesis import CATALOGUE, FaultGenerator
from actors.checker.proofs import add_context, complete_violation, snapshots, stall
from actors.checker.quiet import quiet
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
EXCESS_TIMEOUTS = 10
"""Timeouts for which a node must hold too much during a fault, before that is a violation."""
PROGRESS = 2
"""Number of replies that each client must get after the faults."""
ANSWER_S = 0.2
"""How long a client waits for the reply of a host before it retransmits its request."""
STEP_S = 0.02
"""How much virtual time passes between two tests of a condition that a run waits for."""
SOUND_DELAY_S = 0.001
"""The longest delay of messages after the faults, unless the network's minimum is higher."""
REQUESTS = 50
"""The default of `Case.requests`. The faults go on for a while until half of them are answered."""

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
"""The scenarios of one rotation."""

_ADVERSARIAL = ("plots", "plots-epoch", "plots-full")
_SCENARIOS_OF_ALL = ("network", "views", "crash", "epoch", "full", "slow", "plots")
"""Scenarios that a case of `all` draws from."""


def extra_scenarios(protocol: str) -> list[str]:
    """Return the scenarios that the last seed of each rotation runs in addition to its own."""
    declaration = PROTOCOLS.find(protocol)
    # A protocol that declares no specification may still use Raft's log.
    kinds = ["all", declaration.specification or "raft"]
    if declaration.can_form_groups:
        kinds.append("groups")
    if declaration.specification == "paxos" and declaration.orders_ids:
        kinds.append("paxos with ids")
    return [name for name, scenario in CATALOGUE.items() if scenario.extra_for in kinds]


def sizes_in_turn(seed: int) -> tuple[int, int]:
    """Return two numbers of replicas to check a seed with.

    Every eighth rotation has 7 in place of 5. Such systems take twice as long as the others, but
    only their grid quorums are not square.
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
    """How often the case reached each kind of event, such as a restart."""


@gc_disabled()
def run_case(case: Case, log: Log | None = None, recording: Recording | None = None) -> Outcome:
    """Run a case and check its history."""
    try:
        run = _Run(case, log, recording)
    except Exception as error:  # A replica cannot be created.
        return Outcome([_describe_failure(error, case.protocol)], [], Counter())
    try:
        problems = run.add_stall_proofs(list(run.problems()))
        problems += run.verdict()  # Last, because it takes snapshots, which no proof should show.
    except Exception as error:
        problems = run.problems_after_error(error)
    return Outcome(worst_first(problems), run.faults(), run.coverage())


def _describe_failure(error: Exception, protocol: str, at_s: float = 0.0) -> str:
    """Describe an error, with its node, group, instance and place in the protocol's file."""
    # An exception does not say which node, group and instance it concerns. So read these from the
    # local variables in its traceback, by their usual names. Inner frames override outer ones.
    node = group = instance = None
    for frame, _ in traceback.walk_tb(error.__traceback__):
        variables = frame.f_locals
        for value in map(variables.get, ("process", "receiver", "address")):
            address = value.address if isinstance(value, Process) else value
            if isinstance(address, NodeId):
                node = address
        if frame.f_globals["__name__"] == GroupedReplica.__module__ and "group" in variables:
            group = getattr(variables["group"], "number", variables["group"])
        instance = getattr(variables.get("message"), "instance", instance)
        instance = variables.get("instance", instance)
    by_label = {"": node, "group ": group, "instance ": instance}
    place = ", ".join(f"{label}{part}" for label, part in by_label.items() if part is not None)
    line = f"error: {place or 'the simulation'}: {describe_error(error, f'{protocol}.py')}"
    if node is None or node.role != "replica":
        return line
    return Violation(line, [Fact(at_s, f"replica {node.number} raises the exception", node.number)])


class _Run:
    """The simulated system of one case, with its faults and with the recorder of its history."""

    def __init__(self, case: Case, log: Log | None, recording: Recording | None) -> None:
        self._case = case
        # Seed 7 is a different case for each protocol and number of replicas.
        rng = random.Random(f"{case.seed} {case.protocol} {case.replicas} {case.scenario}")  # noqa: S311 - reproducible by design.
        name = rng.choice(_SCENARIOS_OF_ALL) if case.scenario == "all" else case.scenario
        if case.scenario == "all" and name == "plots":
            name = rng.choice(_ADVERSARIAL)
        self._scenario = scenario = CATALOGUE[name]
        self._config = draw_config(case.seed, case.protocol, case.replicas, scenario.settings, rng)
        # Encoding every message tests that it fits a frame, but is slow. So only some cases do.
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
        self._has_settled = False

    # --- Running ---

    def faults(self) -> list[str]:
        return [fault.description for fault in self._fault_scheduler.faults]

    def problems(self) -> Iterator[str]:
        """Run the faults, repair them, wait for the system to recover, and yield all violations."""
        # The faults happen and are repaired. Some scenarios then demand a catch-up or a leader.
        self._world.run(self._nemesis.faults_s)
        self._world.wait(self._have_faults_ended, FAULTS_S, STEP_S)
        if self._scenario.outlasts_limits:
            yield from self._check_memory_during_fault()
        self._heal()
        self._nemesis.isolate()
        if self._scenario.awaits_catch_up:
            yield from await_catch_up(self._system, RECOVERY_DEADLINE_S)
        healed_at_s = self._world.now
        if self._scenario.awaits_leader:
            yield from self._await_leader()
            if self._nemesis.can_split_votes:  # Such an election may be long, so do not count it.
                healed_at_s = self._world.now

        # Clients must make progress, even if the scenario keeps a minority cut off.
        # Each host must answer a client again. The count begins a step after the network has
        # recovered, to ignore the replies that were sent before.
        expect_answers = partial(self._recorder.silent.update, self._hosts)
        self._world.schedule(healed_at_s + STEP_S, expect_answers)
        has_progressed = self._wait_for_progress()
        stall_note = "" if has_progressed else f": {self._describe_stall()}"
        if self._scenario.awaits_leader and has_progressed:
            # The system must also be able to replace the leader that it has now.
            leader = self._system.leader
            self._system.cut(leader)
            yield from self._await_leader(instead_of=leader)

        # With all links restored, every replica must rejoin, catch up and serve clients.
        self._system.reconnect()
        # A stalled case has failed already, and its retransmissions take long to simulate.
        deadline_s = RECOVERY_DEADLINE_S if has_progressed else RECOVERY_DEADLINE_S / 10
        if not self._world.wait(lambda: not self._recovering, deadline_s, STEP_S):
            yield f"liveness: a replica does not rejoin: {self._describe_stall()}"
        self._has_settled = self._system.settle(deadline_s)
        if not self._has_settled:
            yield f"liveness: requests stay unanswered or replicas lag: {self._describe_stall()}"
        elif silent := self._silent_hosts():
            yield f"liveness: hosts {silent} do not answer a client in {RECOVERY_DEADLINE_S:g} s"
        else:
            yield from self._check_memory() or quiet(self._system, RECOVERY_DEADLINE_S)
        yield from self._check_result(healed_at_s, stall_note)

    def _check_result(self, healed_at_s: float, stall_note: str) -> Iterator[str]:
        """Yield the violations of a finished run. Append `stall_note` to those of liveness."""
        settled = self._system.replicas.keys() - self._recovering
        # A replica that lags in a stalled system has lost nothing yet, so it violates no safety.
        histories = self._recorder.histories(settled, may_lag=not self._has_settled)
        whole = self._history_of_all_groups(histories)
        clients = range(self._config.clients)
        stuck = liveness(whole, clients, healed_at_s, RECOVERY_DEADLINE_S, PROGRESS)
        yield from (f"{problem}{stall_note}" for problem in stuck)
        yield from self._judge(histories)

    def verdict(self) -> list[str]:
        """Return the violation that the safety check of a measured run finds, if any."""
        if self._has_settled:
            verdict = self._system.verdict()
        else:
            verdict = check_agreement(self._system.execution_summaries())
        return [] if verdict == "ok" else [f"verdict: {verdict}"]

    def add_stall_proofs(self, problems: list[str]) -> list[str]:
        """Return the problems. Those of liveness get a proof that shows where the run stalls."""
        if "liveness" not in map(checker_of, problems):
            return problems
        histories = self._recorder.histories()
        proof = [fact for history in histories for fact in add_context(history, stall(history))]
        return [
            Violation(problem, proof) if checker_of(problem) == "liveness" else problem
            for problem in problems
        ]

    def problems_after_error(self, error: Exception) -> list[str]:
        """Return the error that has ended the run, and the violations in its history."""
        failure = _describe_failure(error, self._case.protocol, self._world.now)
        try:
            histories, proof = self._recorder.histories(), proof_of(failure)
            snapshot_facts = (snapshots(history, proof) for history in histories)
            return [Violation(failure, chain(*snapshot_facts, proof)), *self._judge(histories)]
        except Exception as another:
            return [failure, _describe_failure(another, self._case.protocol)]

    def _judge(self, histories: Sequence[History]) -> Iterator[str]:
        """Yield the violations in the history of each group, and those noted during the run."""
        if len(histories) > 1:
            workload = SERVICES.find(self._config.service).workload(self._config)
            yield from partition(histories, workload)
        for history in histories:
            needless_elections = leadership(history, *self._nemesis.leader_stays_s)
            for violation in check_all(history) + needless_elections:
                yield complete_violation(history, violation)
        whole = self._history_of_all_groups(histories)
        gap_s = GAP_TIMEOUTS * self._config.suspect_timeout_ms / 1e3
        yield from availability(whole, *self._nemesis.service_stays_s, gap_s)
        yield from self._inspector.violations
        yield from self._recorder.violations

    def _history_of_all_groups(self, histories: Sequence[History]) -> History:
        return histories[0] if len(histories) == 1 else self._recorder.history()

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

    def _await_leader(self, instead_of: ReplicaId | None = None) -> Iterator[str]:
        """Wait for a leader other than `instead_of`. Yield a violation if none comes in time.

        The bound is a number of timeouts, however long the faults have lasted.
        """
        if not self._system.has_leader:
            return

        def is_led() -> bool:
            leader = self._system.leader
            return leader != instead_of and self._system.statuses[leader].is_leader

        can_split = self._nemesis.can_split_votes
        timeouts = RANDOM_LEADER_TIMEOUTS if can_split else LEADER_TIMEOUTS
        bound_s = timeouts * self._config.suspect_timeout_ms / 1e3
        if not self._world.wait(is_led, bound_s, STEP_S):
            yield f"liveness: no leader after {bound_s:g} s: {self._describe_stall()}"

    def _wait_for_progress(self) -> bool:
        """Wait until each client has its replies. Return whether all got them in time."""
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
        """The number of restarts, plus that of the hosts that are still down or recovering."""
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

    def _check_memory_during_fault(self) -> list[str]:
        """Return the violations of the limits on memory that last, while the faults go on.

        A burst of decisions exceeds them only until the log is truncated next.
        """

        def excess() -> list[str]:
            return memory_during_fault(self._nodes(), self._config)

        wait_s = EXCESS_TIMEOUTS * self._config.suspect_timeout_ms / 1e3
        return [] if self._world.wait(lambda: not excess(), wait_s, STEP_S) else excess()

    def _check_memory(self) -> list[str]:
        """Return the violations of the limits on memory that remain after time for pruning."""
        end = self._world.now + RECOVERY_DEADLINE_S
        latest_end = self._world.now + 10 * RECOVERY_DEADLINE_S  # A wrong protocol may never stop.
        crashes = self._crashes
        decided = 0
        while excess := memory(self._nodes(), self._config, crashes):
            statuses = self._system.statuses.values()
            now_decided = max((status.decided for status in statuses), default=0)
            if now_decided > decided:
                # Repeated requests from the queue are still being ordered, so wait longer.
                decided = now_decided
                end = min(latest_end, self._world.now + RECOVERY_DEADLINE_S)
            if self._world.now >= end:
                break
            self._world.run(STEP_S)
        return excess

    def _nodes(self) -> dict[NodeId, Node]:
        """Return all nodes on hosts that are up."""
        addresses = chain.from_iterable(map(self._system.nodes_of, self._recovered))
        return {address: self._world.nodes[address] for address in addresses}

    def _describe_stall(self) -> str:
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
        tally: Counter[str] = Counter(requests=self._system.completed)
        for replica in self._system.replicas.values():
            counts = replica.counts()
            tally["snapshots installed"] += int(counts.get("snapshots_installed", 0))
            tally["payloads fetched"] += int(counts.get("payloads_fetched", 0))
            tally["views started"] += int(counts.get("views_begun", 0))
            tally["ids ordered twice"] += int(counts.get("ids_repeated", 0))
        tally["local reads"] = int(self._system.reads.sum())
        tally["cases with groups"] = int(self._case.has_groups)
        tally["restarts"] = self._nemesis.restarts
        tally["crashes"] = self._crashes
        finished = self._fault_scheduler.attacks_finished
        tally["adversarial scenarios finished"] = int(finished)
        as_planned = finished and self._fault_scheduler.went_as_planned
        tally["adversarial scenarios as planned"] = int(as_planned)
        retried = sum(clients.counts()["retried"] for clients in self._system.clients)
        tally["requests retried"] = int(retried)
        return tally
