"""Gives the hosts of a run on Ray their speeds: in the model of each actor, or on their nodes."""

import asyncio
from collections.abc import Callable, Iterable, Mapping

from actors.cluster.actor_lifecycle import ActorLifecycle
from actors.cluster.errors import ClusterError
from actors.protocols.config import Config
from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds, Speeds
from actors.protocols.types import NodeId

SetNodeSpeeds = Callable[[Mapping[str, Speeds]], None]
"""Changes the real limits of nodes, given by their IP addresses. Raises ClusterError."""


def refuse_real_speeds(_: Mapping[str, Speeds]) -> None:
    """Raise ClusterError, as for any nodes whose limits cannot be changed."""
    raise ClusterError(
        "real hosts can be slowed down only on a test bed; model them with a profile, or use "
        "`sudo paxoscope testbed run --rate-mbit-s 10 -- paxoscope run SUITE`"
    )


class SlowHosts:
    """The speeds of the hosts of a run, whose actors have started."""

    def __init__(self, config: Config, lifecycle: ActorLifecycle, set_nodes: SetNodeSpeeds) -> None:
        self.speeds: HostSpeeds = {}
        self.usual = config.host_speeds(lifecycle.leader)
        """The speeds that the settings give, without faults."""
        self._is_modelled = config.is_limited
        self._group = lifecycle.group
        self._set_nodes = set_nodes
        self._ips = {
            actor.number: member.endpoint.host
            for actor, member in self._group.members.items()
            if actor.role == "replica" and member.endpoint
        }

    async def set(self, speeds: HostSpeeds) -> None:
        """Give these speeds to some hosts, and full ones to all others. Raise ClusterError."""
        if speeds == self.speeds:
            return
        if self._is_modelled:
            self.speeds = speeds
        else:
            await asyncio.to_thread(self._set_real_speeds, speeds)
        await self.announce(self._group.with_role("replica", "coordinator"))

    async def announce(self, actors: Iterable[NodeId]) -> None:
        """Tell the speeds to those of some actors that run."""
        await self._group.call_all(self._group.running(actors), "set_speeds", self.speeds)

    def restore_nodes(self) -> None:
        """Undo all changes of real limits, which would outlast the run."""
        if self.speeds and not self._is_modelled:
            self._set_real_speeds({})

    def _set_real_speeds(self, speeds: HostSpeeds) -> None:
        ips = self._ips
        changed = {ips[host]: speeds.get(host, FULL_SPEEDS) for host in {*speeds, *self.speeds}}
        if len(set(ips.values())) < len(ips):
            raise ClusterError(
                f"real hosts can be slowed down only on a test bed with --hosts {len(ips)}, where "
                "each has a node of its own; or else model them with a profile"
            )
        self._set_nodes(changed)
        self.speeds = speeds
