"""Applies faults to a scene, and says what has failed or was repaired."""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from actors.protocols.types import ReplicaId
from experiments.teaching.captions.topic import Claim, Topic, host_of


class Faults(Topic):
    """Crashes, pauses, and links that are cut or slow."""

    def on_faults(self, faults: Sequence[Sequence[str]]) -> Iterator[Claim]:
        """Describe the faults of one time."""
        scene = self.scene
        for event, group in groupby(faults, key=lambda fault: fault[0]):
            alike = list(group)
            scene.has_faults = True
            if event == "cut":
                yield from self._cut(alike)
            elif event == "heal":
                scene.cut.clear()
                yield self.claim("heal", lambda: not scene.cut)
            elif event == "slow":
                yield from map(self._slow, alike)
            elif hosts := _affected_hosts(alike):
                yield from self._on_hosts(event, hosts)

    def _on_hosts(self, event: str, hosts: set[ReplicaId]) -> Iterator[Claim]:
        scene = self.scene
        if event == "suspect":
            scene.forced |= hosts
        elif event == "kill":
            is_leader = hosts == {scene.leader}
            key = "kill_leader" if is_leader else "kill"
            yield self.claim(
                key, lambda: hosts.isdisjoint(scene.states), hosts=hosts, host=min(hosts)
            )
            if is_leader and scene.counts_votes:
                state = scene.states[min(hosts)]
                proposed = [entry.instance for entry in state.accepted if entry.view == state.view]
                if proposed and proposed[0] in scene.chosen:
                    yield self.chosen(proposed[0])
        elif event == "restart":
            yield self.claim(event, lambda: hosts <= scene.states.keys(), hosts=hosts)
        elif event == "pause":
            scene.paused |= hosts
            yield self.claim(event, lambda: hosts <= scene.paused, hosts=hosts)
        elif event == "resume":
            scene.paused -= hosts
            yield self.claim(event, lambda: hosts <= set(scene.running), hosts=hosts)

    def _cut(self, faults: Sequence[Sequence[str]]) -> Iterator[Claim]:
        scene = self.scene
        links: set[frozenset[ReplicaId]] = set()
        for _, target, detail in faults:
            host = host_of(target)
            named_ends = [int(number) for number in re.findall(r"host (\d+)", detail)]
            other_ends = named_ends or scene.hosts  # Without any, all its links are cut.
            links |= {frozenset({host, other}) for other in other_ends if other != host}
        scene.cut |= links
        groups = scene.partitions()
        if len(groups) > 1:
            sides = {"hosts": groups[-1], "others": groups[0]}
            yield self.claim("partition", lambda: links <= scene.cut, **sides)
        elif links:
            _, first_target, _ = faults[0]
            host = host_of(first_target)
            hosts = {end for link in links if host in link for end in link} - {host}
            yield self.claim("cut", lambda: links <= scene.cut, host=host, hosts=hosts)

    def _slow(self, fault: Sequence[str]) -> Claim:
        _, target, detail = fault
        # The last number is the delay. If there is one before it, it is the other end of a link.
        *other, delay = re.findall(r"[\d.,]+", detail)
        fields = {"host": host_of(target), "other": "".join(other), "delay": delay}
        return self.claim("slow_link" if other else "slow", lambda: True, **fields)


def _affected_hosts(faults: Sequence[Sequence[str]]) -> set[ReplicaId]:
    """Return the hosts that faults strike as a whole, or whose replicas they strike."""
    return {host_of(target) for _, target, _ in faults if target.startswith(("host", "rep"))}
