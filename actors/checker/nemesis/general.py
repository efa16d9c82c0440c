"""The general scenarios, which all protocols run in rotation.

Adding one would change the case of every seed, so new scenarios belong to `extra`. Those whose
names begin with "plots" draw from several attacks.
"""

# ruff: noqa: D401 - the docstrings of scenarios describe what happens.

from collections.abc import Iterator
from functools import partial

from actors.checker.attacks.reads import LEASE_S, ReadAttacks
from actors.checker.attacks.restarts import RestartAttacks
from actors.checker.attacks.steps import Interval
from actors.checker.attacks.views import ViewAttacks
from actors.checker.faults import Draw, Fault
from actors.checker.nemesis.random_faults import RandomFaults
from actors.checker.nemesis.scenario import Catalogue
from actors.checker.settings import (
    CRASH_MODELS,
    LONG_TIMEOUTS,
    MANY_OPEN,
    NO_OPTIONAL_FEATURES,
    ONE_KEY,
    any_network,
    reads_except,
    regions_in_turn,
    timely_network,
    wide_network,
)
from actors.protocols.log.reads import LEASE_HEARTBEATS
from actors.protocols.quorums import bits

GENERAL = Catalogue()

PHASE_S = 4.0
"""The length of a phase in the scenarios with `LONG_TIMEOUTS`."""
LEADERS_CUT_OFF = 9
"""How many leaders the scenario `outages` cuts off, one in each phase."""


class GeneralScenarios(RandomFaults, ViewAttacks, RestartAttacks, ReadAttacks):
    """Each method draws the faults of one scenario."""

    @GENERAL.add(**NO_OPTIONAL_FEATURES, network=partial(any_network, is_lossy=False))
    def none(self) -> Iterator[Fault]:
        """No faults."""
        return iter(())

    @GENERAL.add(network=partial(any_network, is_lossy=True))
    def network(self) -> Iterator[Fault]:
        """Lost, duplicated and reordered messages; cut and slow links."""
        return self._preset(
            self._cut_off,
            self._cut_off,
            self._hold_back_messages,
            self._election,
            at_least=2,
            at_most=6,
        )

    @GENERAL.add()
    def views(self) -> Iterator[Fault]:
        """Frequent view changes, caused by false suspicions and cut links."""
        return self._preset(self._election, self._election, self._cut_off, at_least=4, at_most=12)

    @GENERAL.add(crash_model="crash_stop")
    def crash(self) -> Iterator[Fault]:
        """Up to f hosts crash and do not restart."""
        yield from self._crashes()
        yield from self._preset(self._election, self._cut_off, at_least=0, at_most=4)

    @GENERAL.add(crash_model="epoch")
    def epoch(self) -> Iterator[Fault]:
        """Hosts crash and restart without their votes (crash_model epoch)."""
        return self.full()

    @GENERAL.add(crash_model="full")
    def full(self) -> Iterator[Fault]:
        """Hosts crash and restart from their journals, sometimes all at once (crash_model full)."""
        if self._any_may_crash and self._rng.random() < 0.4:
            yield from self._preset(self._crash_all, at_least=1, at_most=1)
        yield from self._preset(*self._kinds_of_crashes(), at_least=1, at_most=4)
        yield from self._preset(
            self._election, self._election, self._cut_off, at_least=0, at_most=5
        )

    @GENERAL.add()
    def slow(self) -> Iterator[Fault]:
        """Paused hosts, slow hosts and clock drift."""
        return self._preset(
            self._pause,
            self._overload,
            self._drift,
            self._election,
            at_least=2,
            at_most=6,
        )

    @GENERAL.add()
    def plots(self) -> Iterator[Fault]:
        """Attacks: faults that wait for a state, such as a crash after a promise."""
        yield from self._draw_attacks(
            self._competing_leaders,
            self._competing_leaders,
            self._reordered_batches,
            self._lost_decision,
            self._candidate_crashes,
            self._snapshot_breaks_off,
            at_most=2,
        )
        yield from self._preset(self._election, at_least=0, at_most=3)
        if self._rng.random() < 0.2:
            yield from self._crashes()

    @GENERAL.add(crash_model="epoch")
    def plots_epoch(self) -> Iterator[Fault]:
        """Attacks with restarts that lose all votes (crash_model epoch)."""
        return self.plots_full()

    @GENERAL.add(crash_model="full")
    def plots_full(self) -> Iterator[Fault]:
        """Attacks with restarts from the journal (crash_model full)."""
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
        yield from self._draw_attacks(*attacks)
        yield from self._preset(self._election, self._crash_host, at_least=0, at_most=1)

    @GENERAL.add(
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
            yield from self._draw_attacks(self._decisions_of_a_later_view)
            return  # A further election would spoil the attack.
        yield from self._draw_attacks(self._snapshot_breaks_off, self._source_crashes)
        yield from self._preset(self._election, at_least=0, at_most=1)

    @GENERAL.add(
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
            yield from self._draw_attacks(*attacks)

    @GENERAL.add(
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
        if self._down_max > 1 and self._rng.random() < 0.5:
            return self._long_gap()
        kinds = self._election, self._cut_off, self._cut_off, self._hold_back_messages
        crashes = self._kinds_of_crashes() if self._system.can_restart(0) else ()
        return self._preset(*kinds, *crashes, at_least=2, at_most=8)

    @GENERAL.add(regions=regions_in_turn, crash_model=CRASH_MODELS)
    def isolated(self) -> Iterator[Fault]:
        """A minority stays partitioned, and the majority must make progress."""
        yield from self._preset(self._election, self._cut_off, at_least=1, at_most=4)
        yield from self._lose_a_minority()

    @GENERAL.add(regions=regions_in_turn)
    def connections(self) -> Iterator[Fault]:
        """Connections break, with or without a crash of their host."""
        yield from self._preset(
            self._disconnection,
            self._disconnection,
            self._election,
            self._cut_off,
            at_least=3,
            at_most=10,
        )
        for host in self._rng.sample(self._hosts, self._rng.randint(0, self._down_max)):
            at_s = self._draw_time()
            yield self._crash(host, at_s)
            yield self._break_connections(host, at_s)

    @GENERAL.add(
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
            yield from self._draw_attacks(*attacks)
        else:
            kinds = self._election, self._cut_off, self._election, self._cut_off, self._pause
            crashes = [self._crash_host] if may_restart else []
            yield from self._preset(*kinds, *crashes, at_least=3, at_most=10)

    @GENERAL.add(**LONG_TIMEOUTS, network=wide_network, awaits_leader=True)
    def outages(self) -> Iterator[Fault]:
        """No quorum for up to a minute, or one leader after another is partitioned."""
        if self._rng.random() < 0.5:
            yield from self._separate_all_hosts()
            self.faults_s = self._rng.uniform(20.0, 60.0)
            return
        system = self._system
        for turn in range(LEADERS_CUT_OFF):
            yield Fault(turn * PHASE_S, "cut off the leader", lambda: system.cut(system.leader))
            yield self._heal(turn * PHASE_S + 0.8 * PHASE_S)
        self.faults_s = LEADERS_CUT_OFF * PHASE_S

    @GENERAL.add(**LONG_TIMEOUTS, network=wide_network)
    def links(self) -> Iterator[Fault]:
        """Partial partitions that leave the leader a quorum, so it must not be replaced.

        Links are cut twice. Connections break, too, and are restored at once.
        """
        leader, *others = self._shuffle_hosts()
        if self.can_split_votes and leader != 0:
            # In Raft, `leader` would lose its election to newer entries from host 0.
            yield self._partition([0], self._others(0), one_way=True)
        yield self._force_election(leader)
        self.faults_s = 3 * PHASE_S
        if self._has_leader:  # A broken link may revoke an owner.
            self.leader_must_stay = Interval(PHASE_S, self.faults_s)
        for starts_s in (PHASE_S, 2 * PHASE_S):
            yield self._heal(starts_s - 0.4 * PHASE_S)
            self._rng.shuffle(others)
            quorum = [leader]
            while not self._quorums.can_decide(bits(quorum)):
                quorum.append(others[len(quorum) - 1])
            yield self._break_connections(leader, starts_s + self._rng.uniform(0.0, PHASE_S))
            yield from self._cut_spare_links(leader, quorum, starts_s)

    @GENERAL.add(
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
        """Attacks in which stale replicas serve local reads."""
        if self._system.config.reads_from != "leader":
            yield from self._draw_attacks(
                self._cut_off_readers, self._late_read_index, self._instances_given_up, at_most=2
            )
            return
        kinds: list[Draw] = [self._late_grants] * 2  # Its bugs need more cases to show.
        kinds += [self._distant_hosts, self._early_candidate, self._ignored_candidate]
        if self._down_max > 1:  # Among three, whoever accepts a value knows that it is decided.
            kinds += [self._new_reader] * 3
        if self._system.can_restart(0):
            kinds += [self._forgotten_lease] * 2  # Only some cases may restart hosts.
        yield from self._draw_attacks(*kinds)

    @GENERAL.add(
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
        """Attacks in which restarted hosts reach only some others."""
        kinds = self._return_to_a_former_leader, self._gap_in_a_journal, self._restart_while_cut_off
        return self._draw_attacks(*kinds, at_most=2)

    @GENERAL.add(
        **MANY_OPEN,
        requests_per_frame_max=1,  # Otherwise leaders propose the same batches.
        suspect_timeout_ms=120,
        network=timely_network,
    )
    def rivals(self) -> Iterator[Fault]:
        """Leaders propose different values in an instance, and the next must pick one."""
        return self._draw_attacks(self._rival_values)
