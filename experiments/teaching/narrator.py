"""Narrates a play: the moments that a reader should notice, in a sentence or two each.

Every sentence follows from the recording, so the story stays right when a reader changes the
script. It uses the terms of the textbooks. A view is a *ballot* in Paxos and a *term* in Raft, and
what Paxoscope calls decided is *chosen* in Paxos and *committed* in Raft.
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
"""A gap between replies that is longer than this is an outage, not a round trip."""

ATTEMPTS_NARRATED = 3
"""How many attempts of one election are narrated. Three show that candidates duel."""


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
    on = (narrator.on_faults, narrator.on_states, narrator.on_refusals, narrator.on_replies)
    moments: list[Moment] = []
    for at, at_once in groupby(events, key=lambda event: event[0]):
        sentences = [
            sentence
            for kind, alike in groupby(at_once, key=lambda event: event[1])
            for sentence in on[kind](at, [event[2] for event in alike])
        ]
        if sentences:
            moments.append((at, " ".join(sentences)))
    if play["safety"] and not narrator.has_faults:
        moments.append((play["duration_ms"], _who_has_sent(messages, narrator.leader)))
    return moments


# --- Who reaches whom ---------------------------------------------------------------------------


class _Hosts:
    """Who runs, who reaches whom, and what that means for votes."""

    def __init__(self, count: int, votes_needed: int | None, *, is_raft: bool) -> None:
        self.count = count
        self.votes_needed = votes_needed
        self._stalled = "no entry can be committed" if is_raft else "no value can be chosen"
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
        """Return whether a leader is connected to a quorum."""
        voting = next(iter(self.groups()), ())
        return leader in voting and len(voting) >= (self.votes_needed or 0)

    def outlook(self, leader: int | None) -> str:
        """Return whether the protocol can make progress, and why, as a sentence."""
        voting, *others = self.groups() or [set()]
        if self.votes_needed is None:
            return "Progress depends on which hosts remain, not only on how many."
        quorum = f"A quorum is {self.votes_needed} of {self.count} hosts"
        left = f"{len(voting)} {'is' if len(voting) == 1 else 'are'} running"
        if others:
            left = f"the largest partition has {len(voting)}"
        if len(voting) < self.votes_needed:
            return f"{quorum}, but {left}, so {self._stalled}."
        if leader not in voting:
            return f"Until the others elect a new leader, {self._stalled}."
        return f"{quorum} and {left}, so the protocol can make progress."


# --- The story ----------------------------------------------------------------------------------


class _Narrator:
    """Follows a play from event to event, and describes what matters."""

    def __init__(self, play: Mapping[str, Any]) -> None:
        self._is_raft: bool = play["is_raft"]
        self._hosts = _Hosts(play["hosts"], play["votes_needed"], is_raft=self._is_raft)
        self._promises = [row for row in play["messages"] if row[2] == "PrepareOk"]
        self._taken_over: dict[int, float] = {}
        """The first instance that each new leader has found, until it is decided."""
        self._states: dict[int, ReplicaState] = {}
        self._led: set[tuple[int, int]] = set()
        """Who has led, and in which view."""
        self._attempts = 0
        """How often hosts have started phase 1 since the last leader was elected."""
        self._prepared_at = 0.0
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
        """Describe what fails or is repaired, and what follows from it."""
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
                yield "All links are restored."
            elif event == "slow":
                delay = re.sub(r"(?<=\d)ms", " ms", alike[0][2])
                yield f"Messages from host {hit[0][0]} are delayed {delay}."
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
            are = "are" if len(groups[-1]) > 1 else "is"
            return f"{_named(groups[-1])} {are} partitioned from {_named(groups[0]).lower()}."
        one, *other = next(iter(links))
        return f"The link between {_named([one, *other]).lower()} is cut."

    def on_states(
        self, at: float, changes: Sequence[tuple[int, ReplicaState | None]]
    ) -> Iterator[str]:
        """Describe who starts phase 1, who is elected, and who steps down."""
        for host, state in changes:
            before = self._states.pop(host, None)
            if state is None:
                continue
            self._states[host] = state
            has_prepared = state.promises and not (
                before and before.promises and before.view == state.view
            )
            if has_prepared:
                yield from self._prepared(host, before, at)
            if state.is_leader and (host, state.view) not in self._led:
                self._led.add((host, state.view))
                yield self._elected(host, before, at)
            elif before and before.is_leader and not state.is_leader and before.view == state.view:
                yield f"Host {host} is not connected to a majority, so it steps down (CheckQuorum)."
            elif before and before.is_leader and not state.is_leader and self.leader is not None:
                yield f"Host {host} learns of the higher {self._ballot(host)} and steps down."
            elif state.is_leader and self._taken_over.get(host, math.inf) < state.first_undecided:
                yield self._decided(self._taken_over.pop(host))

    def _ballot(self, host: int) -> str:
        """Return the view of a host in the terms of its protocol, such as "ballot 7"."""
        return f"{'term' if self._is_raft else 'ballot'} {self._states[host].view}"

    def _prepared(self, host: int, before: ReplicaState | None, at: float) -> Iterator[str]:
        """Describe that a host starts phase 1, and whom it competes with."""
        self._attempts += 1
        self._prepared_at = at
        states = self._states
        message = "RequestVote for" if self._is_raft else "Prepare with"
        sends = f"sends {message} {self._ballot(host)}"
        rivals = [each for each, state in states.items() if each != host and state.promises]
        if rivals and self._attempts <= ATTEMPTS_NARRATED:
            rival = max(rivals, key=lambda each: states[each].view)
            order = "higher" if states[host].view > states[rival].view else "lower"
            than = f"host {rival}'s {self._ballot(rival)}"
            if states[host].view == states[rival].view:
                yield f"Host {host} also {sends}, so the votes may split."
            else:
                yield f"Host {host} {sends}, which is {order} than {than}."
        elif self._attempts == 1:
            # A restarted host may replace its own former incarnation.
            has_followed = before and (
                self._is_raft or leader_of(before.view, self._hosts.count) != host
            )
            suspects = "suspects the leader and " if has_followed else ""
            phase = "an election" if self._is_raft else "phase 1"
            yield f"Host {host} {suspects}starts {phase}: it {sends}."

    def _elected(self, host: int, before: ReplicaState | None, at: float) -> str:
        """Describe that a host leads, what it has learned, and who does not know yet."""
        if before is None:
            return f"Host {host} is the leader."
        attempts, self._attempts = self._attempts, 0
        ballot = self._ballot(host)
        if not before.promises:  # As in an exercise that skips phase 1.
            return f"Host {host} leads with {ballot}, without a promise from any other host."
        sentences = [
            f"A quorum has voted for host {host}, so it is the leader of {ballot}."
            if self._is_raft
            else f"A quorum has promised {ballot}, so host {host} is the leader."
        ]
        if attempts > 2:
            sentences.append(f"The election took {attempts} attempts.")
        sentences.extend(self._found(host, before.first_undecided, at))
        sentences.extend(
            f"Host {each} still acts as the leader of {self._ballot(each)}, but can no longer get "
            "a quorum."
            for each, state in self._states.items()
            if state.is_leader and state.view < self._states[host].view
        )
        return " ".join(sentences)

    def _found(self, host: int, undecided: int, at: float) -> Iterator[str]:
        """Describe which value a new leader must preserve, and how it does."""
        promised = [
            row[7]
            for row in self._promises
            if row[1] == f"replica-{host}"
            and None not in (row[6], row[7])
            and self._prepared_at < row[6] <= at
            and row[7] >= undecided
        ]
        state = self._states[host]
        own = [each.instance for each in state.accepted if each.view < state.view]
        found = self._taken_over[host] = min(promised or own, default=math.inf)
        if self._is_raft and own:
            yield f"Its log has entry {found}, which may be committed."
            yield "It may count replicas only for entries of its own term, so it appends a no-op."
        elif self._is_raft:
            yield "It begins its term with a no-op entry."
        elif promised:
            yield f"A promise reports a value in instance {found}, which may have been chosen."
            yield "So the leader proposes that value again in phase 2."

    def _decided(self, instance: float) -> str:
        """Describe that the value which a new leader has preserved is decided."""
        if self._is_raft:
            return f"The no-op is committed, and with it entry {instance}."
        return f"A quorum has accepted the value in instance {instance}, so it is chosen."

    def on_refusals(self, _: float, messages: Sequence[Sequence[Any]]) -> Iterator[str]:
        """Describe who rejects late proposals, once for each pair of hosts."""
        for sender, alike in groupby(messages, key=lambda message: message[0]):
            proposals = {(sender, each[1]) for each in alike if each[2] in _PROPOSALS}
            hosts = [_numbers(receiver)[0] for _, receiver in proposals - self._refused]
            self._refused |= proposals
            if hosts:
                rejects, they_have = ("reject", "they have") if hosts[1:] else ("rejects", "it has")
                joined = "moved on to" if self._is_raft else "promised"
                yield (
                    f"{_named(hosts)} {rejects} a late proposal from host {_numbers(sender)[0]}, "
                    f"because {they_have} {joined} the higher {self._ballot(min(hosts))}."
                )

    def on_replies(self, at: float, _: Sequence[int]) -> Iterator[str]:
        """Describe the end of an outage."""
        waited_ms = at - self._replied_at
        if self.has_faults and waited_ms > WAIT_MS:
            yield f"Clients get replies again, after an outage of {waited_ms:.0f} ms."
        self._replied_at = at


def _who_has_sent(messages: Sequence[Sequence[Any]], leader: int | None) -> str:
    """Return which hosts have disseminated the requests, as a sentence."""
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
        return f"Host {most}{title} has sent {size / total:.0%} of the bytes between hosts."
    return f"The hosts share the load: none has sent more than {size / total:.0%} of the bytes."


# --- Words --------------------------------------------------------------------------------------

_FAULTS = {
    "kill": ("crashes", "crash"),
    "restart": ("restarts", "restart"),
    "pause": ("is paused", "are paused"),
    "resume": ("resumes", "resume"),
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
