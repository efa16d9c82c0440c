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
            alike = [*group]
            scene.has_faults = True
            if event == "cut":
                yield from self._cut(alike)
            elif event == "heal":
                scene.cut.clear()
                yield self.claim("heal", lambda: not scene.cut)
            elif event == "slow":
                yield from map(self._slow, alike)
            elif hosts := {host_of(who) for _, who, _ in alike if who.startswith(("host", "rep"))}:
                yield from self._strike(event, hosts)

    def _strike(self, event: str, hosts: set[ReplicaId]) -> Iterator[Claim]:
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
                opened = [each.instance for each in state.accepted if each.view == state.view]
                yield from (self.chosen(each) for each in opened[:1] if each in scene.chosen)
        elif event == "restart":
            yield self.claim(event, lambda: hosts <= scene.states.keys(), hosts=hosts)
        elif event == "pause":
            scene.paused |= hosts
            yield self.claim(event, lambda: hosts <= scene.paused, hosts=hosts)
        elif event == "resume":
            scene.paused -= hosts
            yield self.claim(event, lambda: hosts <= {*scene.running}, hosts=hosts)

    def _cut(self, faults: Sequence[Sequence[str]]) -> Iterator[Claim]:
        scene = self.scene
        links = {
            frozenset({host_of(target), other})
            for _, target, detail in faults
            for other in map(int, re.findall(r"host (\d+)", detail) or scene.hosts)
            if other != host_of(target)
        }
        scene.cut |= links
        groups = scene.partitions()
        if len(groups) > 1:
            sides = {"hosts": groups[-1], "others": groups[0]}
            yield self.claim("partition", lambda: links <= scene.cut, **sides)
        elif links:
            host = host_of(faults[0][1])
            hosts = {end for link in links if host in link for end in link} - {host}
            yield self.claim("cut", lambda: links <= scene.cut, host=host, hosts=hosts)

    def _slow(self, fault: Sequence[str]) -> Claim:
        _, target, detail = fault
        *other, delay = re.findall(r"[\d.,]+", detail)
        fields = {"host": host_of(target), "other": "".join(other), "delay": delay}
        return self.claim("slow_link" if other else "slow", lambda: True, **fields)
