"""Tells what happens in a play: the moments that a reader should notice, in a sentence or two each.

Everything follows from what the play has recorded. So the story is right for every script, also
after a reader has changed it.
"""

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

from actors.protocols.types import leader_of
from actors.simulation.recording import ReplicaState

Moment = tuple[float, str]
"""A time in ms, and what to notice then."""

WAIT_MS = 15.0
"""If clients wait longer than this after a fault, then not only for messages."""


def narrate(play: Mapping[str, Any]) -> list[Moment]:
    """Return the story of a play, in order of time."""
    narrator = _Narrator(play)
    first, messages = play["first"], play["messages"]
    refused = [messages[number - first] for number in play["refused"]]
    events = sorted(
        [
            *((at, 0, fault) for at, *fault in play["faults"]),
            *((at, 1, change) for at, *change in play["states"]),
            *((message[6], 2, message) for message in refused),
            *((at, 3, number) for at, number in play["completed"]),
        ],
        key=lambda event: event[:2],
    )
    tell = (narrator.on_faults, narrator.on_states, narrator.on_refusals, narrator.on_replies)
    moments: list[Moment] = []
    for at, at_once in groupby(events, key=lambda event: event[0]):
        sentences = [
            sentence
            for kind, alike in groupby(at_once, key=lambda event: event[1])
            for sentence in tell[kind](at, [event[2] for event in alike])
        ]
        if sentences:
            moments.append((at, " ".join(sentences)))
    if play["safety"] and not narrator.has_faults:
        moments.append((play["duration_ms"], _who_has_sent(messages, narrator.leader)))
    return moments


# --- Who reaches whom ---------------------------------------------------------------------------


class _Hosts:
    """Who runs, who reaches whom, and what that means for votes."""

    def __init__(self, count: int, votes_needed: int | None) -> None:
        self.count = count
        self.votes_needed = votes_needed
        self.down: set[int] = set()
        """Those that have crashed or are paused."""
        self.cut: set[frozenset[int]] = set()
        """The ends of links that are cut."""

    def groups(self) -> list[set[int]]:
        """Return the groups of running hosts that reach each other, the largest first."""
        groups: list[set[int]] = []
        for host in range(self.count):
            if host in self.down:
                continue
            near = [each for each in groups if any({host, one} not in self.cut for one in each)]
            groups = [each for each in groups if each not in near]
            groups.append({host}.union(*near))
        return sorted(groups, key=len, reverse=True)

    def can_decide(self, leader: int | None) -> bool:
        """Return whether a leader reaches enough hosts."""
        voting = next(iter(self.groups()), ())
        return leader in voting and len(voting) >= (self.votes_needed or 0)

    def outlook(self, leader: int | None) -> str:
        """Say whether anything can be decided, and why not."""
        voting, *others = self.groups() or [set()]
        if self.votes_needed is None:
            return "Whether work goes on depends on who is left, not only on how many."
        if len(voting) < self.votes_needed:
            can = "reach each other" if others else "can vote"
            return (
                f"Only {len(voting)} of {self.count} hosts {can}, and {self.votes_needed} votes "
                "are needed: nothing new can be decided."
            )
        if leader not in voting:
            return "Nothing is decided until the others have elected a new leader."
        return (
            f"{len(voting)} of {self.count} hosts can vote, and {self.votes_needed} votes are "
            "enough: work goes on."
        )


# --- The story ----------------------------------------------------------------------------------


class _Narrator:
    """Follows a play from event to event, and says what matters."""

    def __init__(self, play: Mapping[str, Any]) -> None:
        self._hosts = _Hosts(play["hosts"], play["votes_needed"])
        self._promises = [row for row in play["messages"] if row[2] == "PrepareOk"]
        self._entries_keep_view = any(row[2] == "RequestVote" for row in play["messages"])
        """Whether a new leader does not propose again what it has taken over, as in Raft."""
        self._taken_over: dict[int, float] = {}
        """The first instance that each new leader has found, until it is decided."""
        self._states: dict[int, ReplicaState] = {}
        self._led: set[tuple[int, int]] = set()
        """Who has led, and in which view."""
        self._bids = 0
        """How often hosts have tried to lead since the last leader was elected."""
        self._bid_at = 0.0
        self._refused: set[tuple[str, str]] = set()
        self._replied_at = 0.0
        self.has_faults = False
        """Whether anything has failed so far."""

    @property
    def leader(self) -> int | None:
        """The running host that leads the highest view."""
        return max(
            (host for host, state in self._states.items() if state.is_leader),
            key=lambda host: self._states[host].view,
            default=None,
        )

    def on_faults(self, _: float, faults: Sequence[Sequence[str]]) -> Iterator[str]:
        """Tell what fails or is repaired, and what follows from it."""
        hosts, leader = self._hosts, self.leader
        down, cut, could_decide = {*hosts.down}, {*hosts.cut}, hosts.can_decide(leader)
        for event, group in groupby(faults, key=lambda fault: fault[0]):
            alike = list(group)
            hit = [_numbers(f"{target} {detail}") for _, target, detail in alike]
            who = sorted({each[0] for each in hit if each})
            if event == "cut":
                yield self._cut(hit)
            elif event == "heal":
                hosts.cut.clear()
                yield "All links work again."
            elif event == "slow":
                yield f"Messages of host {hit[0][0]} are delayed {alike[0][2]}."
            elif event in _FAULTS:
                (hosts.down.update if event in _STOPPING else hosts.down.difference_update)(who)
                title = ", the leader," if who == [leader] else ""
                yield f"{_named(who)}{title} {_FAULTS[event][len(who) > 1]}."
            else:
                continue
            self.has_faults = True
        if hosts.down - down or hosts.cut - cut or hosts.can_decide(leader) != could_decide:
            yield hosts.outlook(leader)

    def _cut(self, links: Collection[Sequence[int]]) -> str:
        hosts = self._hosts
        for one, *other in links:
            others = other or [each for each in range(hosts.count) if each != one]
            hosts.cut |= {frozenset({one, each}) for each in others}
        groups = hosts.groups()
        if len(groups) > 1:
            return f"{_named(groups[-1])} can no longer reach {_named(groups[0]).lower()}."
        one, *other = next(iter(links))
        return f"The link between {_named([one, *other]).lower()} is cut."

    def on_states(
        self, at: float, changes: Sequence[tuple[int, ReplicaState | None]]
    ) -> Iterator[str]:
        """Tell who wants to lead, who leads, and who no longer does."""
        for host, state in changes:
            before = self._states.pop(host, None)
            if state is None:
                continue
            self._states[host] = state
            is_bid = state.promises and not (
                before and before.promises and before.view == state.view
            )
            if is_bid:
                yield from self._bid(host, at)
            if state.is_leader and (host, state.view) not in self._led:
                self._led.add((host, state.view))
                yield self._elected(host, before, at)
            elif before and before.is_leader and not state.is_leader and self.leader is not None:
                yield f"{_named([host])} learns that host {self.leader} leads, and follows it."
            elif state.is_leader and self._taken_over.get(host, math.inf) < state.first_undecided:
                yield self._decided(self._taken_over.pop(host))

    def _bid(self, host: int, at: float) -> Iterator[str]:
        self._bids += 1
        self._bid_at = at
        rivals = [
            other for other, state in self._states.items() if other != host and state.promises
        ]
        if self._bids == 1:
            yield f"{_named([host])} wants to lead, and asks the others to promise to follow it."
        elif self._bids == 2 and rivals:
            yield (
                f"{_named([host])} outbids {_named(rivals).lower()}, which does not have enough "
                "promises yet."
            )

    def _elected(self, host: int, before: ReplicaState | None, at: float) -> str:
        """Tell that a host leads, what it has learnt, and who does not know yet."""
        if before is None:
            return f"{_named([host])} leads."
        votes = self._hosts.votes_needed
        sentences = [f"{_named([host])} leads"]
        sentences[0] += f": {votes} of {self._hosts.count} hosts follow it." if votes else "."
        if self._bids > 2:
            sentences.append(f"That took {self._bids} attempts, until nobody outbid it.")
        sentences.extend(self._found(host, before.first_undecided, at))
        rivals = [each for each, state in self._states.items() if state.is_leader and each != host]
        if rivals and votes:
            sentences.append(
                f"{_named(rivals)} still leads, too, but only one of them can get {votes} votes."
            )
        self._bids = 0
        return " ".join(sentences)

    def _found(self, host: int, undecided: int, at: float) -> Iterator[str]:
        """Tell what a new leader has learnt that may be decided, and what it does with it."""
        promised = [
            row[7]
            for row in self._promises
            if row[1] == f"replica-{host}"
            and None not in (row[6], row[7])
            and self._bid_at < row[6] <= at
            and row[7] >= undecided
        ]
        state = self._states[host]
        own = [each.instance for each in state.accepted if each.view < state.view]
        found = self._taken_over[host] = min(promised or own, default=math.inf)
        request = f"the request of instance {found}, which may have been decided"
        if promised and not self._entries_keep_view:
            yield f"In their promises it finds {request}. So it proposes the same again."
        if not self._entries_keep_view:
            return
        if not own:
            yield "None of them has a newer log. It begins with an empty entry."
            return
        yield f"They have sent it {request}." if promised else f"Its log has {request}."
        yield "Only votes for its own entries count."
        yield "So it adds an empty one, which also decides this request."

    def _decided(self, instance: float) -> str:
        """Tell that a new leader has got what it found decided."""
        if self._entries_keep_view:
            return f"The empty entry is decided, and with it the request of instance {instance}."
        return f"The request of instance {instance} is decided."

    def on_refusals(self, _: float, messages: Sequence[Sequence[Any]]) -> Iterator[str]:
        """Tell who refuses late proposals, once for each pair of hosts."""
        for sender, alike in groupby(messages, key=lambda message: message[0]):
            proposals = {(sender, each[1]) for each in alike if each[2] in _PROPOSALS}
            hosts = [_numbers(receiver)[0] for _, receiver in proposals - self._refused]
            self._refused |= proposals
            if hosts:
                leader = leader_of(self._states[hosts[0]].view, self._hosts.count)
                yield (
                    f"{_named(hosts)} {'refuse' if len(hosts) > 1 else 'refuses'} a late proposal "
                    f"of host {_numbers(sender)[0]}, because host {leader} leads now."
                )

    def on_replies(self, at: float, _: Sequence[int]) -> Iterator[str]:
        """Tell that clients get replies again."""
        waited_ms = at - self._replied_at
        if self.has_faults and waited_ms > WAIT_MS:
            yield f"Clients get replies again, after {waited_ms:.0f} ms without any."
        self._replied_at = at


def _who_has_sent(messages: Sequence[Sequence[Any]], leader: int | None) -> str:
    """Tell which hosts have done the work of copying requests."""
    sent: Counter[int] = Counter()
    for sender, receiver, _, size, *_ in messages:
        (one,), (other,) = _numbers(sender), _numbers(receiver)
        if one != other and "client" not in f"{sender}{receiver}":
            sent[one] += size
    if not sent:
        return "No host has sent anything to another."
    (most, size), total = sent.most_common(1)[0], sent.total()
    title = ", the leader," if most == leader else ""
    if size > 0.6 * total:
        return f"Host {most}{title} has sent {size / total:.0%} of the bytes between the hosts."
    return f"The hosts share the work: none has sent more than {size / total:.0%} of the bytes."


# --- Words --------------------------------------------------------------------------------------

_FAULTS = {
    "kill": ("crashes", "crash"),
    "restart": ("restarts", "restart"),
    "pause": ("is paused", "are paused"),
    "resume": ("continues", "continue"),
}
"""What happens to a host, and to several."""

_STOPPING = {"kill", "pause"}

_PROPOSALS = {"Propose", "Append", "Relay", "RelayEntry"}
"""The messages with which a leader proposes."""


def _named(hosts: Collection[int]) -> str:
    """Return hosts as the beginning of a sentence, such as "Hosts 1, 2 and 4"."""
    *some, last = map(str, sorted(hosts))
    return f"Hosts {', '.join(some)} and {last}" if some else f"Host {last}"


def _numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)]
