"""Leads the system of one case through its phases, and collects the violations.

1. The faults happen.
2. They are repaired: the network recovers, and hosts restart if they may. In some scenarios, every
   replica must now catch up, under load or before paused clients resume.
3. Every client must get replies, even if the scenario keeps a minority cut off.
4. With all links restored, every replica must rejoin, catch up and serve clients.
5. The checkers judge the history.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import cast

from actors.checker.checkers import check_all
from actors.checker.failures import describe_failure, describe_stall
from actors.checker.faults import FaultScheduler
from actors.checker.groups import partition
from actors.checker.history import History
from actors.checker.leader_search import LeaderSearch
from actors.checker.memory import memory, memory_during_fault
from actors.checker.nemesis import FaultGenerator
from actors.checker.progress import availability, leadership, liveness
from actors.checker.proofs import (
    add_context,
    complete_violation,
    facts_of_snapshots,
    facts_of_stall,
)
from actors.checker.quiet import quiet
from actors.checker.recorder import RecordedClients, Recorder
from actors.checker.redundancy import await_catch_up, await_idle_catch_up
from actors.checker.restores import JournalInspector
from actors.checker.violations import Violation, checker_of, proof_of
from actors.protocols.node import Node
from actors.protocols.types import NodeId, ReplicaId
from actors.protocols.verdict.safety_check import check_agreement
from actors.services.registry import SERVICES
from actors.simulation.system import System

RECOVERY_DEADLINE_S = 10.0
"""Simulated time that a system has to recover after the faults. The longest seen is 2 s."""
REPLIES_AFTER_FAULTS = 2
"""How many replies each client must get in that time."""
HEALED_DELAY_MAX_S = 0.001
"""The longest delay of messages after the faults, unless the network's minimum is higher."""
RETRANSMIT_AFTER_S = 0.2
"""How long a client waits for a silent host before it asks again."""
STEP_S = 0.02
"""The time between two tests of a condition that a run waits for."""


class _InSuspectTimeouts:
    """Bounds on times, as multiples of the setting `suspect_timeout_ms`."""

    ELECTION = 4
    ELECTION_WITH_SPLIT_VOTES = 40
    """On the slowest network, a third of the terms have no leader."""
    GAP_BETWEEN_REPLIES = 0.9
    """Less than the whole timeout for which a failed transfer of the leadership stops Raft."""
    EXCESS_OF_MEMORY = 10


class CaseRun:
    """The simulated system of one case, with its faults and with the recorder of its history."""

    def __init__(
        self,
        system: System,
        recorder: Recorder,
        nemesis: FaultGenerator,
        requests: int,
        skipped_faults: Collection[int],
    ) -> None:
        self._system = system
        self._world = system.world
        self._config = system.config
        self._hosts = range(system.config.replicas)
        self._recorder = recorder
        self._nemesis = nemesis
        self._scenario = nemesis.scenario
        self._requests = requests
        self._fault_scheduler = FaultScheduler(self._world, nemesis.faults)
        self._fault_scheduler.begin(skipped_faults)
        self._inspector = JournalInspector(system)
        self._inspector.begin()
        if self._scenario.inspects_snapshots:
            recorder.restore_observers.append(self._inspector.inspect_soon)
        self._leader_search = LeaderSearch(system)
        self._healed_at_s = 0.0
        self._stall: str | None = None
        """What the system has waited for in phase 3, if the clients did not get their replies."""
        self._has_settled = False
        """Whether the replicas have caught up in phase 4."""

    def execute(self) -> list[str]:
        """Run all phases, and return the violations, including an error that ends the run."""
        try:
            problems = [
                *self._inject_faults(),
                *self._repair_faults(),
                *self._await_replies(),
                *self._await_all_replicas(),
                *self._judge_finished_run(),
            ]
            problems = self._with_stall_proofs(problems)
            # The verdict is last, because it takes snapshots, which no proof should show.
            return problems + self._verdict()
        except Exception as error:
            return self._judge_failed_run(error)

    def faults(self) -> list[str]:
        """Return the description of each fault, by its number."""
        return [fault.description for fault in self._nemesis.faults]

    def coverage(self) -> Counter[str]:
        """Return how often the run has reached each kind of event."""
        tally: Counter[str] = Counter(requests=self._system.completed)
        for replica in self._system.replicas.values():
            counts = replica.counts()
            tally["snapshots installed"] += int(counts.get("snapshots_installed", 0))
            tally["payloads fetched"] += int(counts.get("payloads_fetched", 0))
            tally["views started"] += int(counts.get("views_begun", 0))
            tally["ids ordered twice"] += int(counts.get("ids_repeated", 0))
        tally["local reads"] = int(self._system.reads.sum())
        tally["cases with groups"] = int(self._config.group_count > 1)
        tally["restarts"] = self._nemesis.restarts
        tally["crashes"] = self._crashes
        finished = self._fault_scheduler.attacks_finished
        tally["adversarial scenarios finished"] = int(finished)
        as_planned = finished and self._fault_scheduler.went_as_planned
        tally["adversarial scenarios as planned"] = int(as_planned)
        retried = sum(clients.counts()["retried"] for clients in self._system.clients)
        tally["requests retried"] = int(retried)
        return tally

    # --- 1. The faults ---

    def _inject_faults(self) -> Iterator[str]:
        self._world.run(self._nemesis.faults_s)
        self._world.wait(self._have_faults_ended, self._nemesis.overtime_s, STEP_S)
        if self._scenario.outlasts_limits:
            yield from self._check_memory_during_fault()

    def _have_faults_ended(self) -> bool:
        is_half_answered = self._system.completed >= self._requests / 2
        return is_half_answered and not self._fault_scheduler.has_attacks_left

    def _check_memory_during_fault(self) -> list[str]:
        """Return the violations of the limits on memory that last, while the faults go on.

        A burst of decisions exceeds them only until the log is truncated next.
        """

        def excess() -> list[str]:
            return memory_during_fault(self._nodes(), self._config)

        wait_s = _InSuspectTimeouts.EXCESS_OF_MEMORY * self._config.suspect_timeout_ms / 1e3
        return [] if self._world.wait(lambda: not excess(), wait_s, STEP_S) else excess()

    # --- 2. The repair ---

    def _repair_faults(self) -> Iterator[str]:
        self._heal_all_but_lasting_cuts()
        if self._scenario.keeps_up_periods:
            yield from self._await_catch_up()
        self._healed_at_s = self._world.now
        if self._scenario.awaits_leader:
            yield from self._await_leader()
            if self._nemesis.can_split_votes:  # Split votes may take long, so do not count this.
                self._healed_at_s = self._world.now

    def _heal_all_but_lasting_cuts(self) -> None:
        self._fault_scheduler.end()
        network = self._world.network
        network.heal()
        network.delay_max_s = max(HEALED_DELAY_MAX_S, network.delay_min_s)
        self._world.deliver_withheld()
        self._world.log_event("heal")
        for host in self._hosts:
            self._system.resume(host)
            self._system.slow_down(host, 0.0)
            if self._system.can_restart(host) and host not in self._nemesis.stay_down:
                self._system.restart(host)
        self._nemesis.cut_lasting_links()

    def _await_catch_up(self) -> Iterator[str]:
        clients = [NodeId("client_actor", number) for number in range(self._config.client_actors)]
        if not any(self._world.process(address).is_paused for address in clients):
            periods = self._scenario.keeps_up_periods
            deadline_s = min(self._scenario.keeps_up_within_s, RECOVERY_DEADLINE_S)
            yield from await_catch_up(self._system, deadline_s, periods)
            return
        yield from await_idle_catch_up(self._system, RECOVERY_DEADLINE_S)
        for address in clients:
            self._system.resume(address)

    def _await_leader(self, instead_of: ReplicaId | None = None) -> Iterator[str]:
        """Wait for a leader other than `instead_of`. Yield a violation if none comes in time.

        The bound is a number of timeouts, however long the faults have lasted.
        """
        if not self._system.has_leader:
            return

        def is_led() -> bool:
            leader = self._system.leader
            return leader != instead_of and self._system.statuses[leader].is_leader

        timeouts = _InSuspectTimeouts.ELECTION
        if self._nemesis.can_split_votes:
            timeouts = _InSuspectTimeouts.ELECTION_WITH_SPLIT_VOTES
        bound_s = timeouts * self._config.suspect_timeout_ms / 1e3
        if not self._world.wait(is_led, bound_s, STEP_S):
            yield f"liveness: no leader after {bound_s:g} s: {self._describe_stall()}"

    # --- 3. Replies ---

    def _await_replies(self) -> Iterator[str]:
        # All hosts become silent a step later, so that replies from before the repair do not count.
        make_all_silent = partial(self._recorder.silent_hosts.update, self._hosts)
        self._world.schedule(self._healed_at_s + STEP_S, make_all_silent)
        if not self._let_clients_finish():
            self._stall = self._describe_stall()
        elif self._scenario.awaits_leader:
            # The system must also be able to replace the leader that it has now.
            leader = self._system.leader
            self._system.cut(leader)
            yield from self._await_leader(instead_of=leader)

    def _let_clients_finish(self) -> bool:
        """Stop each client after its last replies. Return whether all have got them in time."""
        # One more, because a reply that has just arrived may not be counted yet.
        goals = self._system.acknowledged + REPLIES_AFTER_FAULTS + 1
        for client_actor in self._system.clients:
            cast(RecordedClients, client_actor).end_after(goals)

        def have_finished() -> bool:
            self._leader_search.observe()
            return all(self._system.acknowledged >= goals)

        return self._world.wait(have_finished, RECOVERY_DEADLINE_S, STEP_S)

    # --- 4. All replicas ---

    def _await_all_replicas(self) -> Iterator[str]:
        self._system.reconnect()
        # A stalled case has failed already, and its retransmissions take long to simulate.
        deadline_s = RECOVERY_DEADLINE_S if self._stall is None else RECOVERY_DEADLINE_S / 10
        if not self._world.wait(lambda: not self._recovering, deadline_s, STEP_S):
            yield f"liveness: a replica does not rejoin: {self._describe_stall()}"
        self._has_settled = self._system.settle(deadline_s)
        if not self._has_settled:
            yield f"liveness: requests stay unanswered or replicas lag: {self._describe_stall()}"
        elif silent := self._silent_hosts():
            yield f"liveness: hosts {silent} do not answer a client in {RECOVERY_DEADLINE_S:g} s"
        else:
            yield from self._check_memory() or quiet(self._system, RECOVERY_DEADLINE_S)

    def _silent_hosts(self) -> list[ReplicaId]:
        """Send a request to each host that has not served a client. Return those without reply."""
        silent = self._recorder.silent_hosts
        clients = cast(RecordedClients, self._system.clients[0])
        silent.intersection_update(self._recovered, clients.hosts_of_last_requests())
        end = self._world.now + RECOVERY_DEADLINE_S
        while silent and self._world.now < end:
            clients.ask_again(silent)
            self._world.drain(NodeId("client_actor", 0))
            self._world.run(RETRANSMIT_AFTER_S, lambda: not silent)
        self._system.settle(RECOVERY_DEADLINE_S)
        return sorted(silent)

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

    # --- 5. The judgement ---

    def _judge_finished_run(self) -> Iterator[str]:
        up = self._system.replicas.keys() - self._recovering
        histories = self._recorder.histories(up, has_settled=self._has_settled)
        too_few_replies = liveness(
            self._history_of_all_groups(histories),
            clients=range(self._config.clients),
            healed_at_s=self._healed_at_s,
            bound_s=RECOVERY_DEADLINE_S,
            requests=REPLIES_AFTER_FAULTS,
        )
        for problem in too_few_replies:
            yield problem if self._stall is None else f"{problem}: {self._stall}"
        yield from self._judge(histories)

    def _judge_failed_run(self, error: Exception) -> list[str]:
        """Return the error that has ended the run, and the violations in its history."""
        failure = describe_failure(error, self._config.protocol, self._world.now)
        try:
            histories = self._recorder.histories()
            proof = proof_of(failure)
            context = [fact for history in histories for fact in facts_of_snapshots(history, proof)]
            return [Violation(failure, [*context, *proof]), *self._judge(histories)]
        except Exception as another:
            return [failure, describe_failure(another, self._config.protocol)]

    def _judge(self, histories: Sequence[History]) -> Iterator[str]:
        """Yield the violations in the history of each group, and those noted during the run."""
        if len(histories) > 1:
            workload = SERVICES.find(self._config.service).workload(self._config)
            yield from partition(histories, workload)
        stay, flow = self._nemesis.leader_must_stay, self._nemesis.replies_must_flow
        for history in histories:
            needless_elections = leadership(history, stay.since_s, stay.until_s)
            for violation in check_all(history) + needless_elections:
                yield complete_violation(history, violation)
        whole = self._history_of_all_groups(histories)
        gap_s = _InSuspectTimeouts.GAP_BETWEEN_REPLIES * self._config.suspect_timeout_ms / 1e3
        yield from availability(whole, flow.since_s, flow.until_s, gap_s)
        yield from self._leader_search.violations
        yield from self._inspector.violations
        yield from self._recorder.violations

    def _history_of_all_groups(self, histories: Sequence[History]) -> History:
        return histories[0] if len(histories) == 1 else self._recorder.history()

    def _with_stall_proofs(self, problems: list[str]) -> list[str]:
        """Return the problems. Liveness problems get a proof that shows where the run stalls."""
        if "liveness" not in map(checker_of, problems):
            return problems
        histories = self._recorder.histories()
        proof = [
            fact for history in histories for fact in add_context(history, facts_of_stall(history))
        ]
        return [
            Violation(problem, proof) if checker_of(problem) == "liveness" else problem
            for problem in problems
        ]

    def _verdict(self) -> list[str]:
        """Return the violation that the safety check of a measured run finds, if any."""
        if self._has_settled:
            verdict = self._system.verdict()
        else:
            verdict = check_agreement(self._system.execution_summaries())
        return [] if verdict == "ok" else [f"verdict: {verdict}"]

    # --- The state of the system ---

    @property
    def _recovering(self) -> list[ReplicaId]:
        return [host for host, status in self._system.statuses.items() if status.is_recovering]

    @property
    def _recovered(self) -> list[ReplicaId]:
        return list(filter(self._system.has_recovered, self._hosts))

    @property
    def _crashes(self) -> int:
        """The number of restarts, plus the hosts that are still down or recovering."""
        return self._nemesis.restarts + len(self._hosts) - len(self._recovered)

    def _nodes(self) -> dict[NodeId, Node]:
        """Return all nodes of hosts that are up, including those that still recover."""
        nodes = self._world.nodes
        hosts = (each for each in map(self._system.nodes_of, self._hosts) if {*each} <= {*nodes})
        return {address: nodes[address] for address in chain.from_iterable(hosts)}

    def _describe_stall(self) -> str:
        return describe_stall(self._system, self._recorder)
