"""The nemesis draws the random faults of a case of the checker.

Each method with `@_scenario` is a `Scenario`. The decorator gives its settings, where a tuple means
that one of its values is drawn, and adds it to `CATALOGUE`. The method yields the faults, and the
first line of its docstring is shown to users. There are two kinds of faults:

- Independent faults happen at random times, which count from the start of the run.
- An attack (an adversarial scenario, or "plot") is a sequence of faults from the package `attacks`.
  Each fault follows the one before it, and may wait until the system reaches a certain state. So
  attacks reach states that independent faults rarely produce.

Where a kind of fault is listed twice, it is twice as likely to be drawn.

All faults are drawn before the system runs. Skipping some does not change the others. A change of
the draws of a scenario, or of their order, changes all its cases.
"""

# ruff: noqa: D401 - the docstrings of scenarios describe what happens.

import random
from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain, permutations
from math import inf
from typing import Any, NamedTuple

from actors.checker.attacks.delays import DelayAttacks
from actors.checker.attacks.load import LoadAttacks
from actors.checker.attacks.owners import OwnerAttacks
from actors.checker.attacks.reads import LEASE_S, ReadAttacks
from actors.checker.attacks.restarts import RestartAttacks
from actors.checker.attacks.views import ViewAttacks
from actors.checker.faults import FAULTS_S, Draw, Fault
from actors.checker.settings import (
    BACKPRESSURE,
    CRASH_MODELS,
    GROUPS,
    LONG_SNAPSHOTS,
    LONG_TIMEOUTS,
    LOW_LIMITS,
    MANY_INSTANCES,
    MANY_KEYS,
    MANY_OPEN,
    ONE_KEY,
    SMALL_FRAMES,
    STABLE_VIEWS,
    STEADY_LOAD,
    TWO_GROUPS,
    Settings,
    any_network,
    backpressure_network,
    reads_except,
    regions_in_turn,
    steady_network,
    timely_network,
    unreliable_network,
    wide_network,
)
from actors.protocols.log.reads import LEASE_HEARTBEATS
from actors.protocols.quorums import bits
from actors.protocols.types import NodeId, ReplicaId
from actors.simulation.network import Network
from actors.simulation.system import System

LEADERS = 9
"""How many leaders are cut off one after the other."""
LEADER_S = 4.0
"""The time from cutting off one of these leaders until the next one is cut off."""


_Faults = Callable[["FaultGenerator"], Iterator[Fault]]


class Scenario(NamedTuple):
    """A kind of faults, and the systems that suffer them."""

    faults: _Faults
    settings: Settings
    """The settings that override the usual ones."""
    network: Callable[[random.Random], Network] = any_network
    extra_for: str = ""
    """The protocols that run this scenario in addition to the rotation; empty if it is part of it.

    The rotation is the list of general scenarios through which consecutive seeds cycle.

    The value is "all", "groups" for protocols that can form groups, the name of a specification, or
    "paxos with ids" for protocols whose Paxos orders the ids of batches.

    A new scenario needs a value. In the rotation, it would change the case of every seed.
    """
    is_encoded: bool = False
    """Whether every case encodes its messages, and checks that they fit into a frame."""
    awaits_leader: bool = False
    """Whether a leader must be elected within a few timeouts after the faults."""
    awaits_catch_up: bool = False
    """Whether every replica must catch up after the faults, while the load goes on."""
    outlasts_limits: bool = False
    """Whether the faults last until a node without limits would hold too much."""


CATALOGUE: dict[str, Scenario] = {}
"""The scenarios by name."""


def _scenario(**settings: Any) -> Callable[[_Faults], _Faults]:
    """Return a decorator that adds a scenario with these settings and fields of `Scenario`."""
    fields = {name: settings.pop(name) for name in Scenario._fields if name in settings}

    def add(faults: _Faults) -> _Faults:
        CATALOGUE[faults.__name__.replace("_", "-")] = Scenario(faults, settings, **fields)
        return faults

    return add


class FaultGenerator(
    ViewAttacks, RestartAttacks, ReadAttacks, OwnerAttacks, DelayAttacks, LoadAttacks
):
    """Draws the faults of a case. A scenario has the name and the description of its method."""

    def __init__(self, system: System, scenario: str, rng: random.Random) -> None:
        super().__init__(system, rng)
        self._isolated: list[tuple[ReplicaId, ReplicaId]] = []
        """The links, as sender and receiver, that stay cut after the other faults have ended."""
        self.faults = list(CATALOGUE[scenario].faults(self))

    # --- Scenarios ---

    @_scenario(network=partial(any_network, is_lossy=False))
    def none(self) -> Iterator[Fault]:
        """No faults."""
        return iter(())

    @_scenario(network=partial(any_network, is_lossy=True))
    def network(self) -> Iterator[Fault]:
        """Lost, duplicated and reordered messages; cut and slow links."""
        return self._draw_faults(
            2, 6, self._cut_link, self._cut_link, self._slow_host, self._random_election
        )

    @_scenario()
    def views(self) -> Iterator[Fault]:
        """Frequent view changes, caused by false suspicions and cut links."""
        return self._draw_faults(
            4, 12, self._random_election, self._random_election, self._cut_link
        )

    @_scenario()
    def crash(self) -> Iterator[Fault]:
        """Up to f hosts crash and do not restart."""
        yield from self._crashes_for_good()
        yield from self._draw_faults(0, 4, self._random_election, self._cut_link)

    @_scenario(crash_model="epoch")
    def epoch(self) -> Iterator[Fault]:
        """Hosts crash and restart without their votes (crash_model epoch)."""
        return self.full()

    @_scenario(crash_model="full")
    def full(self) -> Iterator[Fault]:
        """Hosts crash and restart from their journals, sometimes all at once (crash_model full)."""
        if self._any_may_crash and self._rng.random() < 0.4:
            at_s = self._draw_time()
            yield Fault(at_s, "crash all hosts", partial(self._system.crash, *self._hosts))
            for host in self._hosts:
                yield from self._restart_later(host, at_s)
        for _ in range(self._rng.randint(1, 4)):
            yield from self._crash_and_return()
        yield from self._draw_faults(
            0, 5, self._random_election, self._random_election, self._cut_link
        )

    @_scenario()
    def slow(self) -> Iterator[Fault]:
        """Paused hosts, slow hosts and clock drift."""
        return self._draw_faults(
            2, 6, self._pause_host, self._overload_host, self._skew_clock, self._random_election
        )

    @_scenario()
    def plots(self) -> Iterator[Fault]:
        """Adversarial scenarios: faults that wait for a state, such as a crash after a promise."""
        yield from self._draw_attacks(
            2,
            self._competing_leaders,
            self._competing_leaders,
            self._reordered_batches,
            self._lost_decision,
            self._candidate_crashes,
            self._snapshot_breaks_off,
        )
        yield from self._draw_faults(0, 3, self._random_election)
        if self._rng.random() < 0.2:
            yield from self._crashes_for_good()

    @_scenario(crash_model="epoch")
    def plots_epoch(self) -> Iterator[Fault]:
        """Adversarial scenarios with restarts that lose all votes (crash_model epoch)."""
        return self.plots_full()

    @_scenario(crash_model="full")
    def plots_full(self) -> Iterator[Fault]:
        """Adversarial scenarios with restarts from the journal (crash_model full)."""
        attacks = [
            self._reordered_batches,
            self._candidate_crashes,
            self._snapshot_breaks_off,
            self._holders_crash,
            self._coordinator_returns,
        ]
        if self._any_may_crash:
            attacks += [self._disks_fill]
        else:
            attacks += [self._forgotten_promise, self._forgotten_promise, self._late_holder_crashes]
        yield from self._draw_attacks(1, *attacks)
        yield from self._draw_faults(0, 1, self._random_election, self._crash_and_return)

    @_scenario(
        accept_to="leader",
        retained_log_bytes_max=1,
        frame_bytes_max=(1000, 16 << 20),
        batch_bytes_max=20,
        dissemination_batch_bytes_max=50,
        client_timeout_ms=40,
        catch_up_delay_ms=5,
        suspect_timeout_ms=200,
        heartbeat_interval_ms=100,
    )
    def snapshots(self) -> Iterator[Fault]:
        """A former leader installs a snapshot of later decisions."""
        if self._down_max > 1 and self._rng.random() < 0.7:  # This attack needs five replicas.
            yield from self._draw_attacks(1, self._decisions_of_a_later_view)
            return  # A further election would spoil the attack.
        yield from self._draw_attacks(1, self._snapshot_breaks_off, self._source_crashes)
        yield from self._draw_faults(0, 1, self._random_election)

    @_scenario(
        crash_model=("epoch", "full"),
        retained_log_bytes_max=1 << 20,
        catch_up_delay_ms=5,
        suspect_timeout_ms=120,
        heartbeat_interval_ms=15,
    )
    def forgotten(self) -> Iterator[Fault]:
        """A replica restarts without state that others expect it to have."""
        if self._down_max == 1:
            yield from self.plots_full()
        else:
            attacks = [self._decision_forgotten]
            if not self._any_may_crash:
                attacks = [self._restart_after_ack, self._forgotten_promise]
            yield from self._draw_attacks(1, *attacks)

    @_scenario(
        crash_model=CRASH_MODELS,
        pending_requests_max=(1, 4, 65536),
        window=(2, 5),
        batch_bytes_max=(20, 90),
        dissemination_batch_bytes_max=(50, 200),
        frame_bytes_max=(600, 600, 1000),
        retained_log_bytes_max=1 << 20,
        network=partial(any_network, back_pressure=True),
        is_encoded=True,
    )
    def tight(self) -> Iterator[Fault]:
        """Small limits on frames, logs and queues."""
        crash_model = self._system.config.crash_model
        crashes = () if crash_model == "crash_stop" else (self._crash_and_return,) * 2
        kinds = self._random_election, self._cut_link, self._cut_link, self._slow_host, *crashes
        # These are drawn even if they are not used, because every later draw depends on that.
        faults = list(self._draw_faults(2, 8, *kinds))
        if self._down_max > 1 and self._rng.random() < 0.5:
            yield from self._long_gap()
        else:
            yield from faults

    @_scenario(regions=regions_in_turn)
    def isolated(self) -> Iterator[Fault]:
        """A minority stays partitioned, and the majority must make progress."""
        yield from self._draw_faults(1, 4, self._random_election, self._cut_link)
        self._isolated = self._draw_isolated()

    @_scenario(regions=regions_in_turn)
    def connections(self) -> Iterator[Fault]:
        """Connections break, with or without a crash of their host."""
        yield from self._draw_faults(
            3,
            10,
            self._random_disconnect,
            self._random_disconnect,
            self._random_election,
            self._cut_link,
        )
        for host in self._rng.sample(self._hosts, self._rng.randint(0, self._down_max)):
            at_s = self._draw_time()
            yield self._crash(host, at_s)
            yield self._break_connections(host, at_s)

    @_scenario(
        **ONE_KEY,
        kv_get_fraction=(0.5, 0.9, 0.98),
        reads_from=reads_except("log"),
        crash_model=CRASH_MODELS,
        client_actors=2,
        client_timeout_ms=40,
        suspect_timeout_ms=200,
        heartbeat_interval_ms=(50, 100),
        # An instance that its leader has given up stays in the log until the next write.
        retained_log_bytes_max=(2000, 1 << 20),
        journal_bytes_max=(1, 500, 1 << 20),
    )
    def reads(self) -> Iterator[Fault]:
        """Lease reads and quorum reads, under leader changes and clock drift."""
        for host in self._hosts:
            yield self._set_clock_rate(host, self._rng.uniform(0.9, 1.1))
        may_restart = self._system.can_restart(0)
        if self._system.config.reads_from == "leader" and self._rng.random() < 0.8:
            attacks: list[Draw] = [self._deposed_reader]
            if may_restart:
                attacks.append(self._forgotten_lease)
            yield from self._draw_attacks(1, *attacks)
        else:
            kinds: list[Draw] = [
                self._random_election,
                self._random_election,
                self._cut_link,
                self._cut_link,
                self._pause_host,
            ]
            if may_restart:
                kinds.append(self._crash_and_return)
            yield from self._draw_faults(3, 10, *kinds)

    @_scenario(**LONG_TIMEOUTS, network=wide_network, awaits_leader=True)
    def outages(self) -> Iterator[Fault]:
        """No quorum for up to a minute, or one leader after another is partitioned."""
        if self._rng.random() < 0.5:
            yield from self._separate_all_hosts()
            self.faults_s = self._rng.uniform(20.0, 60.0)
            return
        system = self._system
        for turn in range(LEADERS):
            yield Fault(turn * LEADER_S, "cut off the leader", lambda: system.cut(system.leader))
            yield self._heal(turn * LEADER_S + 0.8 * LEADER_S)
        self.faults_s = LEADERS * LEADER_S

    @_scenario(**LONG_TIMEOUTS, network=wide_network)
    def links(self) -> Iterator[Fault]:
        """Partial partitions that leave the leader a quorum, so it must not be replaced.

        Links are cut twice. Connections break, too, and are restored at once.
        """
        leader, *others = self._shuffle_hosts()
        if self.can_split_votes and leader != 0:
            # In Raft, `leader` would lose its election to newer entries from host 0.
            yield self._partition([0], self._others(0), one_way=True)
        yield self._force_election(leader)
        self.faults_s = 3 * LEADER_S
        if self._has_leader:  # A broken link may revoke an owner.
            self.leader_stays_s = LEADER_S, self.faults_s
        for starts_s in (LEADER_S, 2 * LEADER_S):
            yield self._heal(starts_s - 0.4 * LEADER_S)
            self._rng.shuffle(others)
            quorum = [leader]
            while not self._quorums.can_decide(bits(quorum)):
                quorum.append(others[len(quorum) - 1])
            yield self._break_connections(leader, starts_s + self._rng.uniform(0.0, LEADER_S))
            yield from self._cut_spare_links(leader, quorum, starts_s)

    @_scenario(
        crash_model=CRASH_MODELS,
        **ONE_KEY,
        kv_get_fraction=(0.5, 0.95, 0.95),
        reads_from=reads_except("log"),
        accept_to=("all", "leader", "leader"),
        window=5,
        clients=8,
        client_actors=2,
        client_timeout_ms=20,
        catch_up_delay_ms=5,
        suspect_timeout_ms=150,
        heartbeat_interval_ms=LEASE_S * 1e3 / LEASE_HEARTBEATS,
        network=timely_network,
    )
    def plots_reads(self) -> Iterator[Fault]:
        """Adversarial scenarios in which stale replicas serve local reads."""
        if self._system.config.reads_from != "leader":
            yield from self._draw_attacks(
                2, self._cut_off_readers, self._late_read_index, self._instances_given_up
            )
            return
        kinds: list[Draw] = [self._late_grants] * 2  # Its bugs need more cases to show.
        kinds += [self._distant_hosts, self._early_candidate, self._ignored_candidate]
        if self._down_max > 1:  # Among three, whoever accepts a value knows that it is decided.
            kinds += [self._new_reader] * 3
        if self._system.can_restart(0):
            kinds += [self._forgotten_lease] * 2  # Only some cases may restart hosts.
        yield from self._draw_attacks(1, *kinds)

    @_scenario(
        crash_model=("epoch", "full", "full"),
        window=5,
        clients=5,
        batch_bytes_max=20,
        dissemination_batch_bytes_max=50,
        dissemination_window=1,
        journal_bytes_max=(1, 1, 500),
        retransmit_timeout_ms=50,
        catch_up_delay_ms=5,
        suspect_timeout_ms=120,
        heartbeat_interval_ms=60,
        **ONE_KEY,
        kv_get_fraction=0.2,
        reads_from=reads_except("leader"),
    )
    def plots_restarts(self) -> Iterator[Fault]:
        """Adversarial scenarios in which restarted hosts reach only some others."""
        kinds = self._return_to_a_former_leader, self._gap_in_a_journal, self._restart_while_cut_off
        return self._draw_attacks(2, *kinds)

    @_scenario(
        **MANY_OPEN,
        requests_per_frame_max=1,  # Otherwise leaders propose the same batches.
        suspect_timeout_ms=120,
        network=timely_network,
    )
    def rivals(self) -> Iterator[Fault]:
        """Leaders propose different values in an instance, and the next must pick one."""
        return self._draw_attacks(1, self._rival_values)

    @_scenario(**STABLE_VIEWS, crash_model="full", network=timely_network, extra_for="all")
    def unsynced(self) -> Iterator[Fault]:
        """A replica crashes before it syncs decisions that it has announced (full)."""
        return self._long_attack(self._restart_after_announcement)

    @_scenario(**STABLE_VIEWS, crash_model="epoch", network=timely_network, extra_for="all")
    def promises(self) -> Iterator[Fault]:
        """A replica restarts after a promise that only the candidate knows (epoch)."""
        return self._long_attack(self._restart_after_promise)

    @_scenario(
        **SMALL_FRAMES | {"journal_bytes_max": 1},
        crash_model="full",
        network=timely_network,
        extra_for="all",
    )
    def checkpoints(self) -> Iterator[Fault]:
        """A replica restarts from a checkpoint that it wrote right after a vote (full)."""
        if not self._has_leader:
            return self._draw_attacks(1, self._restart_after_skip, self._revokers_in_turn)
        return self._draw_attacks(1, *[self._restart_after_vote] * 3, self._voter_between_rivals)

    @_scenario(**LONG_TIMEOUTS, **GROUPS, network=timely_network, extra_for="all")
    def idle(self) -> Iterator[Fault]:
        """No requests for many timeouts, during which no leader must be replaced."""
        yield self._force_election(self._draw_host(), self._draw_time() / 8)
        clients = NodeId("client_actor", 0)
        self.faults_s = 4 * LEADER_S
        yield Fault(
            self._draw_time() / 4, "pause the clients", partial(self._system.pause, clients)
        )
        yield Fault(self.faults_s, "resume the clients", partial(self._system.resume, clients))
        self.leader_stays_s = 2 * LEADER_S, inf  # Raft may need several elections before.

    @_scenario(
        crash_model="full", suspect_timeout_ms=120, retransmit_timeout_ms=20, extra_for="raft"
    )
    def split_votes(self) -> Iterator[Fault]:
        """Two candidates compete, and a voter restarts between their requests (full)."""
        return self._draw_attacks(1, self._voter_between_rivals)

    @_scenario(**SMALL_FRAMES, network=timely_network, extra_for="raft")
    def terms(self) -> Iterator[Fault]:
        """A candidate crashes, and leaves a bare majority in different terms."""
        return self._draw_attacks(1, self._minority_in_a_later_term)

    @_scenario(**SMALL_FRAMES, crash_model="full", network=timely_network, extra_for="mencius")
    def skips(self) -> Iterator[Fault]:
        """An owner restarts after a skip, and gets requests before any other message (full)."""
        return self._draw_attacks(1, self._restart_after_skip)

    @_scenario(**SMALL_FRAMES, crash_model="full", network=timely_network, extra_for="mencius")
    def fills(self) -> Iterator[Fault]:
        """Replicas restart after voting for a revoker, and then promise the next one (full)."""
        return self._draw_attacks(1, self._revokers_in_turn)

    @_scenario(**SMALL_FRAMES, network=timely_network, extra_for="mencius", is_encoded=True)
    def revokers(self) -> Iterator[Fault]:
        """Two replicas revoke an owner in turn, whose suggestions do not fit a frame."""
        return self._draw_attacks(1, self._revokers_in_turn)

    @_scenario(
        **GROUPS,
        **MANY_KEYS,
        regions=regions_in_turn,
        **BACKPRESSURE,
        network=backpressure_network,
        extra_for="groups",
    )
    def groups(self) -> Iterator[Fault]:
        """Several groups share the hosts, which crash, pause and lose their links."""
        return chain(self.crash(), self._disturbances())

    @_scenario(
        **GROUPS,
        crash_model=("epoch", "full", "full"),
        **MANY_KEYS,
        **BACKPRESSURE,
        network=backpressure_network,
        extra_for="groups",
    )
    def groups_restarts(self) -> Iterator[Fault]:
        """Several groups share the hosts and their journals, and hosts restart."""
        return chain(self.full(), self._disturbances())

    @_scenario(**MANY_INSTANCES, network=timely_network, extra_for="raft")
    def late_answers(self) -> Iterator[Fault]:
        """Answers reach a leader terms later, after its log was truncated and has grown again."""
        if self._down_max == 1:
            return self._draw_attacks(1, self._reordered_batches)
        return self._long_attack(self._answers_of_an_earlier_term)

    @_scenario(
        **MANY_INSTANCES | {"retained_log_bytes_max": 1, "journal_bytes_max": 1},
        crash_model=("crash_stop", "full"),
        network=timely_network,
        extra_for="paxos with ids",
    )
    def out_of_sequence(self) -> Iterator[Fault]:
        """Snapshots and checkpoints are taken while batches are ordered out of sequence."""
        return self._long_attack(self._batches_out_of_sequence)

    @_scenario(
        **LONG_SNAPSHOTS,
        crash_model="full",
        service="null",
        network=steady_network,
        extra_for="all",
        awaits_catch_up=True,
    )
    def lagging(self) -> Iterator[Fault]:
        """A follower fetches a long snapshot under load. It must catch up, and the leader stay."""
        return self._follower_returns()

    @_scenario(**STEADY_LOAD, **TWO_GROUPS, network=steady_network, extra_for="groups")
    def balancing(self) -> Iterator[Fault]:
        """The first host of a group is slow or deaf, or the transfer back to it fails."""
        if self._rng.random() < 0.2:
            return self._failed_transfer()
        return self._unfit_successor()

    @_scenario(**STEADY_LOAD, **TWO_GROUPS, network=steady_network, extra_for="groups")
    def successor(self) -> Iterator[Fault]:
        """The first host of a group crashes for good while the leadership returns to it."""
        return self._successor_crashes()

    @_scenario(
        **LONG_SNAPSHOTS | {"suspect_timeout_ms": 100},
        service="kv",
        kv_get_fraction=0.0,
        network=unreliable_network,
        extra_for="all",
    )
    def transfers(self) -> Iterator[Fault]:
        """Chunks of a snapshot are lost and reordered, and another source takes over."""
        return self._long_attack(self._source_changes)

    @_scenario(**STEADY_LOAD, network=steady_network, extra_for="all", awaits_catch_up=True)
    def detours(self) -> Iterator[Fault]:
        """A follower returns under load. It must catch up, although some links stay cut."""
        follower, *others = self._rng.sample(self._hosts[1:], len(self._hosts) - 1)
        # It keeps its links to the leader, because in Raft nobody else repairs its log.
        for other in others[: self._rng.randint(1, len(others))]:
            mute, deaf = (follower, other), (other, follower)
            self._isolated += self._rng.choice(([mute], [mute], [deaf], [mute, deaf]))
        yield self._partition([follower], self._others(follower), after_s=self._draw_time() / 2)

    @_scenario(**LOW_LIMITS, network=timely_network, extra_for="all", outlasts_limits=True)
    def lasting(self) -> Iterator[Fault]:
        """A host stays mute, deaf, cut off or down. Memory and work must stay bounded."""
        if self._rng.random() < 0.25:
            return self._batch_lost_with_its_host()
        return self._host_stays_behind()

    # --- Parts of scenarios ---

    def _draw_faults(self, least: int, most: int, *kinds: Draw) -> Iterator[Fault]:
        """Draw between `least` and `most` disturbances, each of one of the `kinds`."""
        for _ in range(self._rng.randint(least, most)):
            yield from self._rng.choice(kinds)()

    def _disturbances(self) -> Iterator[Fault]:
        return self._draw_faults(
            1, 5, self._random_election, self._cut_link, self._pause_host, self._random_disconnect
        )

    def _crashes_for_good(self) -> Iterator[Fault]:
        for host in self._rng.sample(self._hosts, self._rng.randint(1, self._down_max)):
            yield self._crash(host, self._draw_time())

    def _draw_attacks(self, most: int, *kinds: Draw) -> Iterator[Fault]:
        """Draw 1 to `most` attacks. Each begins when the previous one has ended."""
        attacks = (self._rng.choice(kinds)() for _ in range(self._rng.randint(1, most)))
        for number, fault in enumerate(chain.from_iterable(attacks)):
            yield fault._replace(follows=number > 0)

    def _long_attack(self, kind: Draw) -> Iterator[Fault]:
        """Draw one attack, and give it twice the usual time."""
        self.faults_s = 2 * FAULTS_S
        return self._draw_attacks(1, kind)

    def _cut_spare_links(
        self, leader: ReplicaId, quorum: list[ReplicaId], at_s: float
    ) -> Iterator[Fault]:
        """Cut random links, but none between the leader and the members of its quorum."""
        may_cut_between_followers = self._rng.random() < 0.5
        for one, other in permutations(self._hosts, 2):
            touches_leader = leader in (one, other)
            is_needed = touches_leader and one in quorum and other in quorum
            may_cut = may_cut_between_followers or touches_leader
            if may_cut and not is_needed and self._rng.random() < 0.7:
                yield self._partition([one], [other], one_way=True, after_s=at_s)

    def _long_gap(self) -> Iterator[Fault]:
        """Let a host miss some values and accept many more, which it must then put in a promise."""
        host, candidate = self._rng.sample(self._hosts[1:], 2)
        at_s = self._draw_time() / 8
        cut = partial(self._system.cut, host)
        yield Fault(at_s, f"cut host {host} from all", cut)
        yield self._heal(at_s + 0.01)
        yield Fault(at_s + 0.01, f"cut host {host} from all one-way", partial(cut, one_way=True))
        lag = partial(self._system.cut, candidate)  # A promise covers what the candidate lacks.
        yield Fault(at_s + 0.01, f"cut host {candidate} from all", lag)
        self.faults_s = 2 * FAULTS_S
        yield self._heal(self.faults_s)
        yield self._force_election(candidate, self.faults_s)

    def _separate_all_hosts(self) -> Iterator[Fault]:
        """Separate all hosts. One lags and receives from the others, but gets no answers."""
        lagging, at_s = self._draw_host(), self._rng.uniform(0.5, 1.5)
        yield self._partition([lagging], self._others(lagging), after_s=at_s)
        yield self._heal(2 * at_s)
        for host in self._hosts:
            unreached = self._others(host, lagging)
            yield self._partition([host], unreached, one_way=True, after_s=2 * at_s)
        yield self._force_election(self._draw_host(), 3 * at_s)

    # --- Links that stay cut ---

    def _draw_isolated(self) -> list[tuple[ReplicaId, ReplicaId]]:
        """Draw links to cut for good, all of them to or from a minority of hosts.

        The other hosts, a majority, stay connected.
        """
        minority = self._rng.sample(self._hosts, self._rng.randint(1, self._down_max))
        links = [(one, other) for one in minority for other in self._others(one)]
        back = [(other, one) for one, other in links]
        match self._rng.choice(("apart", "mute", "deaf", "some")):
            case "mute":
                return links
            case "deaf":
                return back
            case "some":
                return [link for link in links + back if self._rng.random() < 0.5]
        return links + back

    def isolate(self) -> None:
        """Cut the links that this scenario cuts for good."""
        for host, other in self._isolated:
            self._system.cut(host, other, one_way=True)

    # --- Single faults ---

    def _draw_time(self) -> float:
        return self._rng.uniform(0.0, FAULTS_S)

    def _cut_link(self) -> Iterator[Fault]:
        """Split the hosts or cut one link for a while. Clients reach all hosts."""
        at_s, host = self._draw_time(), self._draw_host()
        one_way = self._rng.random() < 0.4
        other = self._rng.choice([None, *self._others(host)])
        other_end = "all" if other is None else f"host {other}"
        words = f"cut host {host} from {other_end}"
        words += " one-way" if one_way else ""
        yield Fault(at_s, words, partial(self._system.cut, host, other, one_way=one_way))
        yield self._heal(at_s + self._rng.uniform(0.01, FAULTS_S / 2))

    def _slow_host(self) -> Iterator[Fault]:
        yield self._delay_messages(
            self._draw_host(), self._rng.choice((0.005, 0.03, 0.1)), self._draw_time()
        )

    def _random_election(self) -> Iterator[Fault]:
        yield self._force_election(self._draw_host(), self._draw_time())

    def _random_disconnect(self) -> Iterator[Fault]:
        yield self._break_connections(self._draw_host(), self._draw_time())

    def _break_connections(self, host: ReplicaId, at_s: float) -> Fault:
        words = f"break the connections of host {host}"
        return Fault(at_s, words, partial(self._system.disconnect, host))

    def _crash_and_return(self) -> Iterator[Fault]:
        at_s, host = self._draw_time(), self._draw_host()
        node = self._rng.choice(self._system.nodes_of(host))
        yield self._crash(host if self._rng.random() < 0.7 else node, at_s)
        yield from self._restart_later(host, at_s)

    def _restart_later(self, host: ReplicaId, after_s: float) -> Iterator[Fault]:
        return self._restart(host, after_s + self._rng.uniform(0.0, FAULTS_S / 2))

    def _pause_host(self) -> Iterator[Fault]:
        at_s, host = self._draw_time(), self._draw_host()
        yield Fault(at_s, f"pause host {host}", partial(self._system.pause, host))
        until_s = at_s + self._rng.uniform(0.005, FAULTS_S / 2)
        yield Fault(until_s, f"resume host {host}", partial(self._system.resume, host))

    def _overload_host(self) -> Iterator[Fault]:
        host, event_s = self._draw_host(), self._rng.choice((0.0002, 0.001))
        words = f"host {host} takes {event_s * 1e3:g} ms for each event"
        yield Fault(self._draw_time(), words, partial(self._system.slow_down, host, event_s))

    def _skew_clock(self) -> Iterator[Fault]:
        host, rate = self._draw_host(), self._rng.choice((0.8, 0.95, 1.05, 1.25))
        ahead_s = self._rng.choice((0.0, 0.0, 1.0))
        words = f"run the clock of host {host} at rate {rate:g}, {ahead_s:g} s ahead"
        yield Fault(self._draw_time(), words, partial(self._system.set_clock, host, rate, ahead_s))
