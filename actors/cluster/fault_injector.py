"""Injects the faults of a schedule into a run on Ray, while its clients send requests.

`FaultInjector.run` sleeps until the next fault is due. The base class `Injector` then calls the
method for the fault's verb, such as `_kill`, which returns whether the fault has changed anything.
Meanwhile a task for each replica reports new leaders, because faults may be aimed at "the leader".

A kill is a SIGKILL to a process or to all of a Ray node, and a pause a SIGSTOP. Actors drop and
delay messages themselves, and modelled hosts are told who is paused. When the load ends, paused
processes continue and links are restored, so that the replicas that are up can be compared.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from itertools import groupby

from actors.cluster.actor_lifecycle import ActorLifecycle
from actors.cluster.node_actors import Link, NodeActor, ReplicaActor
from actors.cluster.slow_hosts import SlowHosts
from actors.faults.injector import Injector
from actors.faults.schedule import (
    LOAD_HAS_ENDED,
    Action,
    EventRow,
    FaultSchedule,
    ScheduledFault,
    Target,
)
from actors.protocols.config import Config
from actors.protocols.speeds import Slowdown
from actors.protocols.types import NodeId
from actors.systems.registry import find_protocol
from actors.transport.remote_methods import ActorMethod
from actors.transport.transport import DROP


@dataclass
class FaultInjector(Injector[Awaitable[bool]]):
    """Injects the faults of a schedule, and appends them and their consequences to `events`.

    The measurement window begins `window_start_s` seconds after the load. `collect` collects the
    measurements of actors that are about to be paused or killed.
    """

    lifecycle: ActorLifecycle
    schedule: FaultSchedule
    config: Config
    window_start_s: float
    collect: Callable[[Collection[NodeId]], Awaitable[None]]
    events: list[EventRow]
    slow_hosts: SlowHosts

    def __post_init__(self) -> None:
        super().__init__(self.config, find_protocol(self.config.protocol), self.events)
        self._actors = self.lifecycle.group
        self._delays_ms: dict[Link, float] = {}
        self._announced_as_paused: frozenset[NodeId] = frozenset()
        self._view = self.lifecycle.view
        self._leader = self.lifecycle.leader
        self._limiting = asyncio.Lock()
        self._restarts: list[asyncio.Task[None]] = []
        self._real_began_at = self._real_end_at = 0.0

    # --- Time ---

    async def run(self, load_s: float, ago_s: float = 0.0) -> None:
        """Inject the faults that are due in a load of `load_s` seconds that began `ago_s` ago."""
        self._real_began_at = time.monotonic() - ago_s * self.config.dilation
        self._real_end_at = self._real_began_at + load_s * self.config.dilation
        self._schedule_changed = asyncio.Event()
        if self._leader != 0:  # Readers of the events assume that host 0 leads at first.
            self.events.append(
                (0.0, "view", f"replica-{self._leader}", self._name_view(self._view))
            )
        for replica in self._actors.with_role("replica"):
            self._actors.spawn(self._track_leader, replica)
        while self._real_time_left_s > 0:
            await self._wait_for_next_fault()
            await self._inject_due_faults()
        await self._end()

    async def _wait_for_next_fault(self) -> None:
        """Wait until a fault is due, the schedule changes or the load ends."""
        due_in_s = self.schedule.next_s + self.window_start_s - self._now_s()
        wait_s = max(0.0, min(due_in_s * self.config.dilation, self._real_time_left_s))
        self._schedule_changed.clear()
        with suppress(TimeoutError):
            await asyncio.wait_for(self._schedule_changed.wait(), wait_s)

    async def _inject_due_faults(self) -> None:
        """Inject the faults that are due. Consecutive ones with the same verb happen at once."""
        has_load_ended = self._real_time_left_s <= 0
        leads = has_load_ended or await self._leader_still_leads()
        due = []
        while self.schedule.next_s + self.window_start_s <= self._now_s():
            due.append(self.schedule.pop_next(self._leader, leads=leads))
        for _, same_verb in groupby(due, key=lambda fault: fault.action.verb):
            await asyncio.gather(*map(self._inject, same_verb))
            await self._announce_pauses()  # A kill also ends a pause.

    def _now_s(self) -> float:
        """Return the time since the load began, in seconds of the run, which may be slowed down."""
        return (time.monotonic() - self._real_began_at) / self.config.dilation

    @property
    def _real_time_left_s(self) -> float:
        """The wall-clock time until the load ends."""
        return max(0.0, self._real_end_at - time.monotonic())

    async def _end(self) -> None:
        """Resume paused actors, restore links and finish restarts, so replicas can catch up."""
        for address in list(self._actors.members):
            if await self.lifecycle.set_paused([address], False):
                self._record_event("resume", str(address), LOAD_HAS_ENDED)
        await self._announce_pauses()
        was_faulty = bool(self._delays_ms) or self.slow_hosts.speeds != self.slow_hosts.usual
        await self._heal()  # First, so that restarted replicas can reach the others.
        await asyncio.gather(*self._restarts)
        if was_faulty:
            self._record_event("heal", detail=LOAD_HAS_ENDED)

    def _on_applied(self, fault: ScheduledFault) -> None:
        """Let the schedule plan the event that follows this fault, and wake up `run` for it."""
        self.schedule.on_applied(fault, self._now_s() - self.window_start_s)
        self._schedule_changed.set()

    async def _track_leader(self, replica: NodeId) -> None:
        """Record the views that a replica leads, and keep track of the leader."""
        while self._real_time_left_s > 0:
            view = await self._actors.call(
                replica, ReplicaActor.wait_for_leadership, self._view, self._real_time_left_s
            )
            if view is not None:
                has_groups = self.config.group_count > 1
                # Leaders hand over their leadership only if the hosts run several logs (groups).
                is_successor = has_groups and await self._actors.call(
                    replica, ReplicaActor.is_successor
                )
                self._on_leads(replica.number, view, is_successor=is_successor)

    async def _leader_still_leads(self) -> bool:
        """Return whether the latest leader still leads. A paused one is assumed to."""
        leader = NodeId("replica", self._leader)
        answers = await self._actors.call_all([leader], ReplicaActor.is_leader)
        return answers.get(leader, leader in self._actors.members)

    # --- Actions ---

    async def _inject(self, fault: ScheduledFault) -> None:
        if fault.action.verb == "restart" and not fault.is_skipped:
            self._restarts.append(self._actors.spawn(self._restart, fault))
        else:
            has_hit = not fault.is_skipped and await self._act(fault.action)
            self._record_fault(fault, has_hit)
            self._on_applied(fault)

    async def _limit(self, target: Target, slowdown: Slowdown) -> bool:
        async with self._limiting:  # Several may be due at once, and each builds on the last.
            await self.slow_hosts.set(slowdown.applied(self.slow_hosts.speeds, target.number))
        return True

    async def _suspect(self, target: Target) -> bool:
        return await self._call_running(self._nodes(target), ReplicaActor.suspect_leader)

    async def _kill(self, target: Target) -> bool:
        if target.part == "node":
            await self.collect(self.lifecycle.actors_on_node_of(target.number))
            return await self.lifecycle.kill_node(target.number)
        await self.collect(self._nodes(target))
        return await self.lifecycle.kill(self._nodes(target))

    async def _set_paused(self, target: Target, is_paused: bool) -> bool:
        if is_paused:  # If it is killed while paused, its measurements cannot be collected then.
            await self.collect(self._nodes(target))
        has_changed = await self.lifecycle.set_paused(self._nodes(target), is_paused)
        if not is_paused:  # A resumed actor handles queued calls in any order.
            await self.slow_hosts.announce(self._nodes(target))
        return has_changed

    async def _announce_pauses(self) -> None:
        """Tell modelled hosts which of their actors are paused, if that has changed."""
        hosts = self._actors.with_role("replica", "coordinator")
        paused = frozenset(actor for actor in hosts if self._actors.members[actor].is_paused)
        has_modelled_uplinks = self.config.egress_mbit_s > 0
        if has_modelled_uplinks and paused != self._announced_as_paused:
            self._announced_as_paused = paused
            # Not the paused ones, which might handle queued calls in any order later.
            awake = [actor for actor in hosts if actor not in paused]
            await self._call_running(awake, NodeActor.set_paused_peers, paused)

    async def _restart(self, fault: ScheduledFault) -> None:
        """Restart the actors of a target that are down. The next event waits until they rejoin."""
        (target,) = fault.action.targets
        killed = [actor for actor in self._nodes(target) if self.lifecycle.can_restart(actor)]
        if not killed or await self._restart_nodes(killed, fault.action.target_name):
            self._on_applied(fault)

    async def _restart_nodes(self, killed: Collection[NodeId], target: str) -> bool:
        """Restart actors; return whether they have rejoined before the load ends."""
        await self.lifecycle.create(killed)
        await self._call_running(killed, NodeActor.set_link_delays, self._delays_ms)
        await self.slow_hosts.announce(killed)
        if self._announced_as_paused:
            await self._call_running(killed, NodeActor.set_paused_peers, self._announced_as_paused)
        await self.lifecycle.join_run(killed, self._now_s())
        restarted = self._actors.running(killed)
        if not restarted:
            return False  # Killed again meanwhile.
        self._record_event("restart", target)
        for replica in [actor for actor in restarted if actor.role == "replica"]:
            self._actors.spawn(self._track_leader, replica)
            left_s = self._real_time_left_s
            if not await self._actors.call(replica, ReplicaActor.wait_recovered, left_s):
                return False
        self._record_event("recovered", target)
        return True

    # --- Links ---

    async def _change_links(self, action: Action) -> bool:
        """Cut, slow down or heal links. A cut link has the infinite delay `DROP`."""
        if action.verb == "heal":
            return await self._heal()
        sender, *named_receivers = (target.number for target in action.targets)
        receivers = named_receivers or range(self.config.replicas)
        links = [(sender, receiver) for receiver in receivers if receiver != sender]
        if action.verb == "slow":
            slowed = [link for link in links if self._delays_ms.get(link) != DROP]
            return await self._set_delays(self._delays_ms | dict.fromkeys(slowed, action.delay_ms))
        if not action.one_way:
            links += [(receiver, sender) for _, receiver in links]
        return await self._set_delays(self._delays_ms | dict.fromkeys(links, DROP))

    async def _heal(self) -> bool:
        await self.slow_hosts.set(self.slow_hosts.usual)
        return await self._set_delays({})

    async def _set_delays(self, delays_ms: dict[Link, float]) -> bool:
        """Give all hosts the delays of the faulty links; return whether any host is running."""
        self._delays_ms = delays_ms
        hosts = self._actors.with_role("replica", "coordinator")
        is_running = await self._call_running(hosts, NodeActor.set_link_delays, delays_ms)
        await self.slow_hosts.announce(hosts)  # So that none waits for frames lost in a cut.
        return is_running

    async def _call_running[**P, T](
        self,
        addresses: Iterable[NodeId],
        method: ActorMethod[P, T],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> bool:
        """Call the actors that are running; return whether there are any."""
        running = self._actors.running(addresses)
        await self._actors.call_all(running, method, *args, **kwargs)
        return bool(running)
