"""The specialized scenarios, which run in addition to the rotation."""

# ruff: noqa: D401 - the docstrings of scenarios describe what happens.

from collections.abc import Iterator
from functools import partial
from itertools import chain
from math import inf

from actors.checker.attacks.delays import DelayAttacks
from actors.checker.attacks.load import LoadAttacks
from actors.checker.attacks.owners import OwnerAttacks
from actors.checker.attacks.steps import Interval
from actors.checker.faults import FAULTS_S, Fault
from actors.checker.nemesis.general import PHASE_S, GeneralScenarios
from actors.checker.nemesis.lags import Lags
from actors.checker.nemesis.scenario import Catalogue
from actors.checker.nemesis.swarm import Mix
from actors.checker.settings import (
    BACKPRESSURE,
    FULL_BACKLOGS,
    GROUPS,
    LARGE_BATCHES,
    LONG_SNAPSHOTS,
    LONG_TIMEOUTS,
    LOW_LIMITS,
    MANY_INSTANCES,
    MANY_KEYS,
    MIXED_BATCHES,
    SHRUNK_LIMITS,
    SMALL_FRAMES,
    STABLE_VIEWS,
    STEADY_LOAD,
    SWARM,
    TWO_GROUPS,
    backpressure_network,
    regions_in_turn,
    steady_network,
    swarm_network,
    timely_network,
    unreliable_network,
)
from actors.protocols.registry import Protocol
from actors.protocols.types import NodeId

EXTRA = Catalogue()


def _may_use_raft(protocol: Protocol) -> bool:
    # A protocol that declares no specification may still use Raft's log.
    return protocol.specification == "raft" or not protocol.specification


def _uses_mencius(protocol: Protocol) -> bool:
    return protocol.specification == "mencius"


def _can_form_groups(protocol: Protocol) -> bool:
    return protocol.can_form_groups


def _orders_ids_by_paxos(protocol: Protocol) -> bool:
    return protocol.specification == "paxos" and protocol.orders_ids


def _declares_a_log(protocol: Protocol) -> bool:
    # Any other protocol may rightly catch up in its own way, such as only with the next request.
    return protocol.specification in ("paxos", "raft", "mencius")


_AT_LIMITS = {
    "network": steady_network,
    "inspects_snapshots": True,
    # A replica that needs one snapshot after another can still keep up for a timeout after each.
    "keeps_up_periods": 3,
    # Given longer, it may also keep up for all periods by chance. The longest seen is 3.2 s.
    "keeps_up_within_s": 6.0,
}
"""What the scenarios with shrunk limits have in common."""


class ExtraScenarios(GeneralScenarios, Lags, OwnerAttacks, DelayAttacks, LoadAttacks):
    """Each method draws the faults of one scenario."""

    @EXTRA.add(**SWARM, network=swarm_network, varies_snapshots=True)
    def swarm(self) -> Iterator[Fault]:
        """Random settings and faults, drawn independently (swarm testing)."""
        yield from self._swarm()
        if self._rng.random() < 0.5:
            yield from self._lose_a_minority()

    @EXTRA.add(**STABLE_VIEWS, crash_model="full", network=timely_network)
    def unsynced(self) -> Iterator[Fault]:
        """A replica crashes before it syncs decisions that it has announced (full)."""
        return self._long_attack(self._restart_after_announcement)

    @EXTRA.add(**STABLE_VIEWS, crash_model="epoch", network=timely_network)
    def promises(self) -> Iterator[Fault]:
        """A replica restarts after a promise that only the candidate knows (epoch)."""
        return self._long_attack(self._restart_after_promise)

    @EXTRA.add(
        **SMALL_FRAMES | {"journal_bytes_max": 1},
        crash_model="full",
        network=timely_network,
    )
    def checkpoints(self) -> Iterator[Fault]:
        """Random faults, while replicas write a checkpoint after every vote (full)."""
        if not self._has_leader:
            return self._draw_attacks(self._restart_after_skip, self._revokers_in_turn)
        return self._swarm()

    @EXTRA.add(**LONG_TIMEOUTS, **GROUPS, network=timely_network)
    def idle(self) -> Iterator[Fault]:
        """No requests for many timeouts, during which every leader must stay."""
        yield self._force_election(self._draw_host(), self._draw_time() / 8)
        clients = NodeId("client_actor", 0)
        self.faults_s = 4 * PHASE_S
        yield Fault(
            self._draw_time() / 4, "pause the clients", partial(self._system.pause, clients)
        )
        yield Fault(self.faults_s, "resume the clients", partial(self._system.resume, clients))
        # At first, Raft may need several elections.
        self.leader_must_stay = Interval(2 * PHASE_S, inf)

    @EXTRA.add(
        crash_model="full",
        suspect_timeout_ms=120,
        retransmit_timeout_ms=20,
        applies_to=_may_use_raft,
    )
    def split_votes(self) -> Iterator[Fault]:
        """Random faults, with fast elections and votes that must survive restarts (full)."""
        return self._swarm()

    @EXTRA.add(
        **SMALL_FRAMES, crash_model="crash_stop", network=timely_network, applies_to=_may_use_raft
    )
    def terms(self) -> Iterator[Fault]:
        """A candidate crashes, and leaves a bare majority in different terms."""
        return self._draw_attacks(self._minority_in_a_later_term)

    @EXTRA.add(**SMALL_FRAMES, crash_model="full", network=timely_network, applies_to=_uses_mencius)
    def skips(self) -> Iterator[Fault]:
        """An owner restarts after a skip, and gets requests before any other message (full)."""
        return self._draw_attacks(self._restart_after_skip)

    @EXTRA.add(**SMALL_FRAMES, crash_model="full", network=timely_network, applies_to=_uses_mencius)
    def fills(self) -> Iterator[Fault]:
        """Replicas restart after voting for a revoker, and then promise the next one (full)."""
        return self._draw_attacks(self._revokers_in_turn)

    @EXTRA.add(**SMALL_FRAMES, network=timely_network, applies_to=_uses_mencius, is_encoded=True)
    def revokers(self) -> Iterator[Fault]:
        """Two replicas revoke an owner in turn, whose suggestions do not fit a frame."""
        return self._draw_attacks(self._revokers_in_turn)

    @EXTRA.add(
        **GROUPS,
        crash_model="crash_stop",
        **MANY_KEYS,
        regions=regions_in_turn,
        **BACKPRESSURE,
        network=backpressure_network,
        applies_to=_can_form_groups,
    )
    def groups(self) -> Iterator[Fault]:
        """Several groups share the hosts, which crash, pause and lose their links."""
        return chain(self.crash(), self._disturbances())

    @EXTRA.add(
        **GROUPS,
        crash_model=("epoch", "full", "full"),
        **MANY_KEYS,
        **BACKPRESSURE,
        network=backpressure_network,
        applies_to=_can_form_groups,
    )
    def groups_restarts(self) -> Iterator[Fault]:
        """Several groups share the hosts and their journals, and hosts restart."""
        return chain(self.full(), self._disturbances())

    @EXTRA.add(**MANY_INSTANCES, network=timely_network, applies_to=_may_use_raft)
    def late_answers(self) -> Iterator[Fault]:
        """Answers reach a leader terms later, after its log was truncated and has grown again."""
        if self._down_max == 1:
            return self._draw_attacks(self._reordered_batches)
        return self._long_attack(self._answers_of_an_earlier_term)

    @EXTRA.add(
        **MANY_INSTANCES | {"retained_log_bytes_max": 1, "journal_bytes_max": 1},
        crash_model=("crash_stop", "full"),
        network=timely_network,
        applies_to=_orders_ids_by_paxos,
    )
    def out_of_sequence(self) -> Iterator[Fault]:
        """Snapshots and checkpoints are taken while batches are ordered out of sequence."""
        return self._long_attack(self._batches_out_of_sequence)

    @EXTRA.add(
        **LONG_SNAPSHOTS,
        crash_model="full",
        service="null",
        network=steady_network,
        keeps_up_periods=1,
    )
    def lagging(self) -> Iterator[Fault]:
        """A follower fetches a large snapshot under load, and must not depose the leader."""
        return self._follower_returns()

    @EXTRA.add(
        **STEADY_LOAD,
        **TWO_GROUPS,
        lagging_replicas="leave_behind",  # Waiting for the slow host would pause the replies.
        network=steady_network,
        applies_to=_can_form_groups,
    )
    def balancing(self) -> Iterator[Fault]:
        """A group's preferred leader is slow or unreachable, or the transfer back to it fails."""
        if self._rng.random() < 0.2:
            return self._failed_transfer()
        return self._unfit_successor()

    @EXTRA.add(**STEADY_LOAD, **TWO_GROUPS, network=steady_network, applies_to=_can_form_groups)
    def successor(self) -> Iterator[Fault]:
        """A group's preferred leader crashes permanently during a leadership transfer."""
        return self._successor_crashes()

    @EXTRA.add(
        **LONG_SNAPSHOTS | {"suspect_timeout_ms": 100},
        service="kv",
        kv_get_fraction=0.0,
        network=unreliable_network,
        varies_snapshots=True,
    )
    def transfers(self) -> Iterator[Fault]:
        """Snapshot chunks are lost and reordered, the source changes, and a transfer pauses."""
        self.faults_s = 18 * self._timeout_s
        return self._in_sequence([self._source_changes(), self._idle_transfer_pauses()])

    @EXTRA.add(
        **STEADY_LOAD | {"retained_log_bytes_max": (1000, 1 << 20)},
        network=steady_network,
        keeps_up_periods=1,
    )
    def detours(self) -> Iterator[Fault]:
        """A follower returns under load. It must catch up, although some links stay cut."""
        follower, *others = self._rng.sample(self._hosts[1:], len(self._hosts) - 1)
        self._minority = [follower]
        links = []
        # It keeps its links to the leader, because in Raft nobody else repairs its log.
        for other in others[: self._rng.randint(1, len(others))]:
            mute, deaf = (follower, other), (other, follower)
            links += self._rng.choice(([mute], [mute], [deaf], [mute, deaf]))
        yield self._partition([follower], self._others(follower), after_s=self._draw_time() / 2)
        if self._any_may_crash:  # With `epoch`, it would need the cut links to recover.
            yield from self._maybe_reboot(follower, self._draw_time())
        yield from self._cut_after_repair(links)

    @EXTRA.add(**LOW_LIMITS, network=timely_network, outlasts_limits=True)
    def lasting(self) -> Iterator[Fault]:
        """A host stays partitioned or down. Memory and work must stay bounded."""
        if self._rng.random() < 0.25:
            return self._batch_lost_with_its_host()
        return self._host_stays_behind()

    @EXTRA.add(
        **FULL_BACKLOGS,
        crash_model=("epoch", "full"),
        network=timely_network,
        outlasts_limits=True,
        applies_to=lambda protocol: protocol.orders_ids,
    )
    def starved(self) -> Iterator[Fault]:
        """A host learns decisions but cannot fetch their batches, during restarts and elections."""
        host = self._draw_host()
        self.faults_s = 8 * self._timeout_s
        yield from self._starve(host)
        yield from self._maybe_reboot(host, self._draw_time())
        kinds = [(kind, self._timeout_s) for kind in (self._election, *self._kinds_of_crashes())]
        yield from self._faults_of(Mix(kinds, span_s=2 * FAULTS_S), self._rng.randint(1, 4))
        if self._rng.random() < 0.5:
            yield from self._lose_a_minority()

    @EXTRA.add(**SHRUNK_LIMITS, **_AT_LIMITS, applies_to=_declares_a_log)
    def limits(self) -> Iterator[Fault]:
        """A host lags beyond its limits. It must catch up, whether the load goes on or ends."""
        return self._lag_beyond_limits(self._draw_host(), ends_load=self._rng.random() < 0.5)

    @EXTRA.add(
        **{**LARGE_BATCHES, "execution_backlog_max": (4, 32, 32)},
        **_AT_LIMITS,
        applies_to=_orders_ids_by_paxos,
    )
    def backlogs(self) -> Iterator[Fault]:
        """A host lags beyond its limits on batches. It must catch up under load, over bad links."""
        host = self._rng.choice(self._hosts[1:])  # In `limits`, the leader may lag too.
        yield from self._lag_beyond_limits(host, ends_load=False)
        yield from self._lasting_handicaps(host)

    @EXTRA.add(**LARGE_BATCHES, **_AT_LIMITS, applies_to=_orders_ids_by_paxos)
    def backlogs_idle(self) -> Iterator[Fault]:
        """A host lags beyond its limits on batches. It must catch up after the load has ended."""
        return self._lag_beyond_limits(self._draw_host(), ends_load=True)

    @EXTRA.add(**MIXED_BATCHES, **_AT_LIMITS, applies_to=_orders_ids_by_paxos)
    def fetches(self) -> Iterator[Fault]:
        """A host misses more batches than fit a response or a frame, and needs no snapshot."""
        return self._long_fetch(self._draw_host(), ends_load=self._rng.random() < 0.75)
