"""Writes the captions of a play that has several Raft groups.

`recorded_groups` describes the play. As in `narrator`, the playback pauses at the captions in
`story`, but not at those in `updates`.

A caption has the latest news, as long as it is true. After a fault, it also has the *outlook*:
which groups can commit. The last caption gives the load of the hosts and the cost of groups.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from typing import Any, NamedTuple

from actors.protocols.quorums import Quorums
from actors.protocols.types import Instance, ReplicaId
from actors.simulation.recording import ReplicaState
from experiments.extras.teaching.captions import sentences
from experiments.extras.teaching.captions.faults import Faults
from experiments.extras.teaching.captions.scene import Scene
from experiments.extras.teaching.captions.topic import Claim, host_of
from experiments.extras.teaching.narrator import DOMINANT_SHARE, EFFECTS, Moment, sent_bytes
from experiments.extras.teaching.recorded_groups import Member, MemberRow
from experiments.extras.teaching.recorded_play import BEFORE_MS

_UP = ReplicaState(view=0, is_leader=False, first_undecided=0, accepted=(), promises=0)
"""Stands for a host that is up in a `Scene`, which here only tracks hosts and links."""


class Entry(NamedTuple):
    """A place in the log of a group."""

    group: int
    instance: Instance


def narrate_groups(play: Mapping[str, Any], quorums: Quorums) -> dict[str, Any]:
    """Return the `story` and the `updates` of a play. `quorums` apply to each group."""
    narrator = _GroupNarrator(play, quorums)
    faults: dict[float, list[Sequence[str]]] = defaultdict(list)
    for time_ms, event, target, detail in play["faults"]:
        if event not in EFFECTS:
            faults[time_ms].append((event, target, detail))
    changes: dict[float, list[MemberRow]] = defaultdict(list)
    for row in play["members"]:
        changes[row[0]].append(row)
    observations = dict(_observations(play))

    end_ms = play["duration_ms"]
    story: list[Moment] = []
    updates: list[Moment] = []
    shown = ""
    for time_ms in sorted({*faults, *changes, *observations}):
        if time_ms > end_ms:
            break
        is_news = narrator.step(faults[time_ms], changes[time_ms], observations.get(time_ms, ""))
        text = narrator.caption()
        if is_news:
            story.append((time_ms, text))
        elif text != shown:
            updates.append((time_ms, text))
        shown = text
    if play["safety"]:  # The safety verdict is empty if only the start was played.
        updates = [(time_ms, text) for time_ms, text in updates if time_ms < end_ms]
        story = [(time_ms, text) for time_ms, text in story if time_ms < end_ms]
        story.append((end_ms, narrator.conclusion()))
    return {"story": story, "updates": updates, "chosen": []}


def _say(key: str, **fields: object) -> str:
    return sentences.write(sentences.GROUPS[key], fields)


class _GroupNarrator:
    """Follows the hosts, the links and the members of all groups."""

    def __init__(self, play: Mapping[str, Any], quorums: Quorums) -> None:
        self._play = play
        self._scene = Scene(play, quorums, counts_votes=False)
        self._faults = Faults(self._scene)
        self._members: list[dict[ReplicaId, Member]] = [{} for _ in play["groups"]]
        """The members of each group that are up."""
        self._group_size = len(play["groups"][0])
        self._majority = self._group_size // 2 + 1
        self._news: list[Claim] = []

    def step(
        self, faults: Sequence[Sequence[str]], changes: Sequence[MemberRow], observation: str
    ) -> bool:
        """Apply the events of one time. Return whether they are news."""
        news = list(self._faults.on_faults(faults))
        for _, host, group, member in changes:
            news += self._change_member(host, group, member)
        if observation and not news and not self._scene.has_faults:
            news = [Claim(observation, lambda: not self._scene.has_faults)]
        news = [claim for claim in news if claim.holds()]
        self._news = news or [claim for claim in self._news if claim.holds()]
        return bool(news)

    def _change_member(self, host: ReplicaId, group: int, member: Member | None) -> list[Claim]:
        """Apply a change of a host in a group. Return a claim if it has become the leader."""
        members = self._members[group]
        before = members.pop(host, None)
        self._scene.set_state(host, None if member is None else _UP)
        if member is None:
            return []
        members[host] = member
        if before is None or before.role == "leader" or member.role != "leader":
            return []
        text = _say("elected", host=host, group=group, view=member.term)
        return [Claim(text, lambda: host in members and members[host].role == "leader")]

    def caption(self) -> str:
        """Return the news that is still true and, after a fault, the outlook."""
        texts = [claim.text for claim in self._news]
        if self._scene.has_faults or not texts:
            texts.append(self._outlook())
        if any(self._prospect(members) != "commits" for members in self._members):
            texts.append(_say("clients_wait"))
        return " ".join(texts)

    def conclusion(self) -> str:
        """Return the last caption: what the groups have achieved, and at which cost."""
        result = self._outlook() if self._scene.has_faults else _describe_load(self._play)
        tolerated = self._group_size - self._majority
        crashes = "one crash" if tolerated == 1 else f"{tolerated} crashes"
        if self._group_size == self._play["hosts"]:
            return f"{result} {_say('cost')}"
        return f"{result} {_say('cost_of_small', size=self._group_size, crashes=crashes)}"

    def _outlook(self) -> str:
        """Return which groups can commit, and why the others cannot."""
        groups_by_key: dict[str, list[int]] = {"no_majority": [], "no_leader": [], "commits": []}
        for group, members in enumerate(self._members):
            groups_by_key[self._prospect(members)].append(group)
        if len(groups_by_key["commits"]) == len(self._members):
            return _say("all_commit")
        texts = [
            _say(key, groups=groups, needed=self._majority, size=self._group_size)
            for key, groups in groups_by_key.items()
            if groups
        ]
        return " ".join(texts)

    def _prospect(self, members: Mapping[ReplicaId, Member]) -> str:
        """Return the key of the sentence about whether a group with these members can commit."""
        can_elect = False
        for host in members.keys() & self._scene.running:
            reached = [members[other] for other in members.keys() & self._scene.reaches(host)]
            voters = [member for member in reached if member.term <= members[host].term]
            if members[host].role == "leader" and len(voters) >= self._majority:
                return "commits"
            can_elect |= len(reached) >= self._majority
        return "no_leader" if can_elect else "no_majority"


# --- What a play without faults shows -----------------------------------------------------------


def _observations(play: Mapping[str, Any]) -> Iterator[Moment]:
    """Yield the layout of the groups, the first requests, and the first difference in order."""
    size = len(play["groups"][0])
    key = "layout" if size == play["hosts"] else "layout_of_small"
    yield BEFORE_MS, _say(key, all=play["hosts"], size=size)
    yield from _describe_first_requests(play)
    yield from _describe_first_reordering(play)


def _describe_first_requests(play: Mapping[str, Any]) -> Iterator[Moment]:
    """Yield where the first requests go, as the caption with which a play begins."""
    requests = [row for row in play["messages"] if row[2] == "Requests"]
    hosts_by_group: dict[int, ReplicaId] = {}
    first_sent_ms = None
    for _, receiver, _, _, sent_ms, _, _, place in requests:
        if first_sent_ms is None:
            first_sent_ms = sent_ms
        if sent_ms == first_sent_ms:
            group, *_ = play["contents"][place]
            hosts_by_group[group] = host_of(receiver)
    if hosts_by_group:
        yield 0, _say("routed", groups=hosts_by_group.keys(), others=hosts_by_group.values())


def _describe_first_reordering(play: Mapping[str, Any]) -> Iterator[Moment]:
    """Yield the first time at which two hosts have applied two entries in opposite orders."""
    applied_ms: dict[ReplicaId, dict[Entry, float]] = defaultdict(dict)
    for time_ms, host, group, member in play["members"]:
        if member is None or member.commit_index == 0:
            continue
        entry = Entry(group, member.commit_index)
        applied_ms[host].setdefault(entry, time_ms)
        for one, other in combinations(sorted(applied_ms), 2):
            if host in (one, other) and (
                pair := _opposite_pair(entry, applied_ms[one], applied_ms[other])
            ):
                first, second = pair
                entries = {"instance": first.instance, "group": first.group}
                entries |= {"other_instance": second.instance, "other_group": second.group}
                yield time_ms, _say("reordered", host=one, other=other, **entries)
                return


def _opposite_pair(
    entry: Entry, one_ms: Mapping[Entry, float], other_ms: Mapping[Entry, float]
) -> tuple[Entry, Entry] | None:
    """Return `entry` and another in one host's order, if the other host applied them reversed.

    The mappings say when each of the two hosts has applied each entry.
    """
    shared = sorted(one_ms.keys() & other_ms.keys())
    if entry not in shared:
        return None
    for rival in shared:
        for first, second in ((entry, rival), (rival, entry)):
            if one_ms[first] < one_ms[second] and other_ms[second] < other_ms[first]:
                return first, second
    return None


def _describe_load(play: Mapping[str, Any]) -> str:
    """Return how evenly the hosts' uplinks were used."""
    sent = sent_bytes(play["messages"])
    if not sent:
        return sentences.RAFT["sent_nothing"]
    shares = [sent[host] / sent.total() for host in range(play["hosts"])]
    key = "uneven_load" if max(shares) > DOMINANT_SHARE else "shared_load"
    return _say(key, least=round(100 * min(shares)), most=round(100 * max(shares)))
