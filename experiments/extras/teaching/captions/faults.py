"""Captions about faults: what has failed, or was repaired. It also applies them to the scene.

A fault is three strings: its event, such as "kill", "cut" or "slow"; its target, such as "host-2";
and a detail text, such as "from host 1".
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from actors.protocols.types import ReplicaId
from experiments.extras.teaching.captions.topic import Claim, Topic, host_of


class Faults(Topic):
    """Crashes, pauses, and links that are cut or slow."""

    def on_faults(self, faults: Sequence[Sequence[str]]) -> Iterator[Claim]:
        """Describe simultaneous faults. Faults with the same event share a sentence."""
        scene = self.scene
        for event, group in groupby(faults, key=lambda fault: fault[0]):
            same_event = list(group)
            scene.has_faults = True
            if event == "cut":
                yield from self._describe_cuts(same_event)
            elif event == "heal":
                scene.cut.clear()
                yield self.claim("heal", lambda: not scene.cut)
            elif event == "slow":
                yield from map(self._describe_delay, same_event)
            elif hosts := _affected_hosts(same_event):
                yield from self._describe_host_event(event, hosts)

    def _describe_host_event(self, event: str, hosts: set[ReplicaId]) -> Iterator[Claim]:
        """Describe an event that strikes whole hosts."""
        scene = self.scene
        if event == "suspect":  # It is described when the host campaigns.
            scene.forced |= hosts
        elif event == "kill":
            is_leader = hosts == {scene.leader}
            key = "kill_leader" if is_leader else "kill"
            yield self.claim(
                key, lambda: hosts.isdisjoint(scene.states), hosts=hosts, host=min(hosts)
            )
            if is_leader and scene.counts_votes:
                # Point out if the leader takes a chosen value with it that nobody has learned.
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

    def _describe_cuts(self, faults: Sequence[Sequence[str]]) -> Iterator[Claim]:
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
            largest, *_, smallest = groups
            sides = {"hosts": smallest, "others": largest}
            yield self.claim("partition", lambda: links <= scene.cut, **sides)
        elif links:
            _, first_target, _ = faults[0]
            host = host_of(first_target)
            hosts = {end for link in links if host in link for end in link if end != host}
            yield self.claim("cut", lambda: links <= scene.cut, host=host, hosts=hosts)

    def _describe_delay(self, fault: Sequence[str]) -> Claim:
        _, target, detail = fault
        # The last number is the delay. If there is one before it, it is the other end of a link.
        *other, delay = re.findall(r"[\d.,]+", detail)
        fields = {"host": host_of(target), "other": "".join(other), "delay": delay}
        return self.claim("slow_link" if other else "slow", lambda: True, **fields)


def _affected_hosts(faults: Sequence[Sequence[str]]) -> set[ReplicaId]:
    """Return the hosts that faults strike as a whole, or whose replicas they strike."""
    return {host_of(target) for _, target, _ in faults if target.startswith(("host", "rep"))}
