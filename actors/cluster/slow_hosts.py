"""Gives the hosts of a run on Ray their speeds: in their model, soft quota or nodes."""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from threading import Lock

from actors.cluster.actor_lifecycle import ActorLifecycle
from actors.cluster.errors import ClusterError
from actors.cluster.run_actors import RunActor
from actors.protocols.config import Config
from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds, Speeds
from actors.protocols.types import NodeId

SetNodeSpeeds = Callable[[Mapping[str, Speeds]], None]
"""Changes the real limits of nodes, given by their IP addresses. Raises ClusterError."""


def refuse_real_speeds(speeds_by_ip: Mapping[str, Speeds]) -> None:
    """Raise ClusterError for any but full speeds, as for nodes whose limits cannot be changed."""
    if set(speeds_by_ip.values()) - {FULL_SPEEDS}:
        raise ClusterError(
            "real hosts can be slowed down only on a test bed; model them with a profile, or use "
            '`sudo "$(which paxoscope)" testbed run --rate-mbit-s 10 -- paxoscope run SUITE`'
        )


class SlowHosts:
    """The speeds of the hosts of a run, whose actors have started."""

    def __init__(self, config: Config, lifecycle: ActorLifecycle, set_nodes: SetNodeSpeeds) -> None:
        self.speeds: HostSpeeds = {}
        self.usual = config.host_speeds(lifecycle.leader)
        """The speeds that the settings give, without faults."""
        self._is_modelled = config.is_modelled
        self._has_soft_quota = config.soft_quota_cores > 0
        self._group = lifecycle.group
        self._has_changed = False
        self._set_nodes = set_nodes
        self._changed_ips: set[str] = set()
        self._changing_nodes = Lock()  # The thread of a cancelled change goes on.
        self._ips = {
            actor.number: member.endpoint.host
            for actor, member in self._group.members.items()
            if actor.role == "replica" and member.endpoint
        }

    async def set(self, speeds: HostSpeeds) -> None:
        """Give these speeds to some hosts, and full ones to all others. Raise ClusterError."""
        if speeds == self.speeds:
            return
        before, after = self._of_nodes(self.speeds), self._of_nodes(speeds)
        if before != after:
            await asyncio.to_thread(self._set_real_speeds, before, after)
        self.speeds, self._has_changed = speeds, True
        await self.announce(self._group.with_role("replica", "coordinator"))

    async def announce(self, actors: Iterable[NodeId]) -> None:
        """Send the speeds to the running `actors`, unless no host has ever been slow."""
        if self._has_changed:
            running = self._group.running(actors)
            await self._group.call_all(running, RunActor.set_speeds, self.speeds)

    def restore_nodes(self) -> None:
        """Undo all changes of real limits, which would outlast the run, and allow no more."""
        with self._changing_nodes:
            if self._changed_ips:
                self._set_nodes(dict.fromkeys(self._changed_ips, FULL_SPEEDS))
            self._ips = {}

    def _of_nodes(self, speeds: HostSpeeds) -> HostSpeeds:
        """Return the part of some speeds that the actors cannot enforce themselves."""
        if self._is_modelled:
            return {}
        if not self._has_soft_quota:
            return speeds
        without_cpu = {host: each._replace(cpu=1.0) for host, each in speeds.items()}
        return {host: each for host, each in without_cpu.items() if each != FULL_SPEEDS}

    def _set_real_speeds(self, before: HostSpeeds, speeds: HostSpeeds) -> None:
        with self._changing_nodes:
            ips = self._ips
            if len(set(ips.values())) < len(ips):
                raise ClusterError(
                    f"real hosts can be slowed down only on a test bed with --hosts {len(ips)}, "
                    "where each has a node of its own; or else model them with a profile"
                )
            changed = {
                ip: speeds.get(host, FULL_SPEEDS)
                for host, ip in ips.items()
                if speeds.get(host) != before.get(host)
            }
            self._changed_ips.update(changed)  # First, because the change may fail halfway.
            self._set_nodes(changed)
