"""Faults that last for several timeouts under load, during which a connected leader must stay.

Unlike in other attacks, all times here count from the start of the run, in seconds. An attack also
sets what the checker expects: `faults_s` is how long the faults last, the leader must not be
replaced in the interval `leader_must_stay`, and replies must not pause in the interval
`replies_must_flow`.

`_follower_returns` attacks catching up, and the next two attack the bounds on memory and work. The
others are for systems with several groups. Host `LEADER` is the preferred leader of the first
group, so a host that has replaced it tries to transfer the leadership back with `TimeoutNow`.
"""

from collections.abc import Callable, Iterator
from functools import partial
from math import inf

from actors.checker.attacks.steps import AttackSteps, Interval
from actors.checker.faults import Fault
from actors.protocols.messages import InGroup, Message, TimeoutNow
from actors.protocols.quorums import bits
from actors.protocols.registry import LEADER
from actors.protocols.types import NodeId, ReplicaId

STAND_IN = 1
"""The host that takes over the first group. It leads the second one, too."""


class LoadAttacks(AttackSteps):
    """Draws faults around catching up, and around transfers of the leadership."""

    def _follower_returns(self) -> Iterator[Fault]:
        """Let a follower miss more than the log retains. The leader may then depend on it."""
        follower, *others = self._rng.sample(self._others(LEADER), len(self._hosts) - 1)
        leaves_s = self._rng.uniform(0.0, self._timeout_s)
        returns_s = leaves_s + self._rng.uniform(2.0, 3.0) * self._timeout_s
        self.faults_s = returns_s
        yield self._partition([follower], self._others(follower), after_s=leaves_s)
        if not self._has_leader:  # Mencius rightly revokes the instances of a missing host.
            return
        self.leader_must_stay = Interval(0.0, inf)
        if self._rng.random() < 0.5:
            # Take the hosts that complete a quorum out of `others`. The rest will be cut off.
            needed = [LEADER, follower]
            while not self._quorums.can_decide(bits(needed)):
                needed.append(others.pop())
            self.faults_s += 3 * self._timeout_s
            yield self._heal(returns_s)
            yield self._depend_on_follower(follower, others, returns_s + 0.3 * self._timeout_s)

    def _depend_on_follower(
        self, follower: ReplicaId, unreached: list[ReplicaId], at_s: float
    ) -> Fault:
        """Cut the leader from the `unreached` hosts, so that its quorum needs a slow follower.

        With the crash model "full", the follower also restarts during its snapshot transfer.

        This is one fault, since the leader would lose its quorum if only a part of it happened.
        """
        delay_s = self._timeout_s / 4

        def act() -> None:
            self._system.reconnect()
            if self._any_may_crash:
                self._system.crash(NodeId("replica", follower))
                self._restart_if_down(follower)
            self._system.slow(follower, LEADER, delay_s)
            for host in unreached:
                self._system.cut(LEADER, host)

        how = "restart and slow" if self._any_may_crash else "slow"
        hosts = ", ".join(map(str, unreached))
        return Fault(at_s, f"{how} host {follower}, and cut host {LEADER} from {hosts}", act)

    def _host_stays_behind(self) -> Iterator[Fault]:
        """Let a host miss some messages, and keep it from fetching them for many timeouts."""
        host = self._draw_host()
        others = self._others(host)
        misses_s = self._rng.uniform(0.0, self._timeout_s / 2)
        stays_s = misses_s + self._timeout_s / 2
        self.faults_s = stays_s + 7 * self._timeout_s
        if self._rng.random() < 0.5:
            yield self._partition([host], others, after_s=misses_s)
        else:  # With coordinators, it then learns all decisions but lacks a batch.
            origin = self._rng.choice(others)
            yield self._partition([host], others, one_way=True, after_s=misses_s)
            yield self._lose_batches(origin, [host])._replace(at_s=misses_s)
        yield self._heal(stays_s)
        how = self._rng.choice(("mute", "mute", "mute", "deaf", "apart"))
        senders, receivers = (others, [host]) if how == "deaf" else ([host], others)
        yield self._partition(senders, receivers, one_way=how != "apart", after_s=stays_s)
        yield from self._maybe_reboot(host, stays_s)

    def _maybe_reboot(self, host: ReplicaId, at_s: float) -> Iterator[Fault]:
        """In most cases, crash a host and restart it at once, if the crash model allows that."""
        if self._system.can_restart(host) and self._rng.random() < 0.7:
            yield self._crash(host, at_s)
            yield from self._restart(host, at_s)

    def _batch_lost_with_its_host(self) -> Iterator[Fault]:
        """Crash a host for good that has acknowledged a batch which no other host has got."""
        host = self._draw_host()
        at_s = self._rng.uniform(0.0, self._timeout_s)
        yield self._lose_batches(host, self._others(host))._replace(at_s=at_s)
        self.stay_down.add(host)
        crash_s = at_s + self._rng.uniform(0.01, 0.03)
        yield self._crash(host, crash_s, self._is_coordinator_blocked(host))

    def _unfit_successor(self) -> Iterator[Fault]:
        """Replace the preferred leader of a group, and make it unfit to get the leadership back.

        Either its messages are slow, or it receives nothing from the new leader.
        """
        at_s = self._rng.uniform(0.0, self._timeout_s / 4)
        self.faults_s = at_s + 6 * self._timeout_s
        fault_kind: Callable[[], None]
        if self._rng.random() < 0.5:
            delay_s = self._rng.uniform(0.5, 0.7) * self._timeout_s
            fault_kind = partial(self._system.slow, LEADER, None, delay_s)
            words = f"slow host {LEADER} by {delay_s * 1e3:g} ms"
        else:
            fault_kind = partial(self._system.cut, STAND_IN, LEADER, one_way=True)
            words = f"cut host {STAND_IN} from host {LEADER} one-way"

        def act() -> None:
            fault_kind()
            if self._leads(STAND_IN)() and self._has_leader:
                self.leader_must_stay = Interval(self._world.now, self.faults_s)
                # After three timeouts, the new leader's peers have reported whom they suspect.
                informed_s = self._world.now + 3 * self._timeout_s
                self.replies_must_flow = Interval(informed_s, self.faults_s)

        yield from self._replace_leader(at_s)
        yield Fault(at_s + 0.5 * self._timeout_s, words, act)

    def _failed_transfer(self) -> Iterator[Fault]:
        """Replace the preferred leader of a group, and hold back every transfer back to it."""
        self.faults_s = 6 * self._system.config.suspect_timeout_ms / 1e3

        def act() -> None:
            self._world.withholds = _is_transfer

        yield Fault(0.0, "hold back all TimeoutNow messages", act)
        yield from self._replace_leader(self._short_delay(0.05))

    def _successor_crashes(self) -> Iterator[Fault]:
        """Replace the preferred leader of a group, and crash it during the transfer back to it.

        It crashes just before `TimeoutNow` arrives, or during the election that this starts.
        """
        self.faults_s = 3 * self._timeout_s
        self.stay_down.add(LEADER)
        delay_s = self._short_delay(self._timeout_s / 4)

        def crash_soon(sender: NodeId, receiver: NodeId, message: Message) -> bool:
            if not _is_transfer(sender, receiver, message):
                return False
            self._world.schedule(self._world.now + delay_s, partial(self._system.crash, LEADER))
            return delay_s == 0

        def act() -> None:
            self._world.withholds = crash_soon

        yield Fault(0.0, f"crash host {LEADER} {delay_s * 1e3:g} ms after a TimeoutNow", act)
        yield from self._replace_leader(self._short_delay(0.05))

    def _replace_leader(self, at_s: float) -> Iterator[Fault]:
        """Make `STAND_IN` lead the first group, within half a timeout."""
        # Without requests, the logs become equal, and Raft elects the candidate.
        yield self._cut_clients(self._hosts)._replace(at_s=at_s)
        yield self._force_election(STAND_IN, at_s + 0.2 * self._timeout_s)
        yield self._heal(at_s + 0.4 * self._timeout_s)


def _is_transfer(_sender: NodeId, _receiver: NodeId, message: Message) -> bool:
    return type(message) is InGroup and type(message.message) is TimeoutNow
