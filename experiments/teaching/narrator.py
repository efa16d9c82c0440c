"""Narrates a play: at each time, a caption that is true of the picture.

A caption consists of claims. An event brings new ones, and each is dropped as soon as the scene no
longer bears it out. What the state allows, such as whether a leader has a quorum, is derived anew
at each step. So the story stays right when a reader changes the script.

The clock stops at the captions of `story`. Those of `updates` replace them on the way.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

from actors.protocols.quorums import Quorums
from actors.protocols.types import Instance, ReplicaId
from actors.simulation.recording import ReplicaState
from experiments.teaching.captions import sentences
from experiments.teaching.captions.elections import Elections
from experiments.teaching.captions.faults import Faults
from experiments.teaching.captions.scene import Cell, Scene
from experiments.teaching.captions.topic import WAIT_MS, Claim, Sent, Topic, host_of
from experiments.teaching.captions.values import Values
from experiments.teaching.recorded_play import CLIENTS

Moment = tuple[float, str]
"""A time in ms, and the caption from then on."""

REDIRECT_MS = 6.0
"""So long after an election, clients may be on their way to the new leader."""


def narrate(
    play: Mapping[str, Any], quorums: Quorums, *, counts_votes: bool, in_detail: bool = False
) -> dict[str, Any]:
    """Return the `story` and the `updates` of a play, and when each instance was `chosen`.

    With `in_detail`, each value is followed until it is learned. For `counts_votes` see `Scene`.
    """
    scene = Scene(play, quorums, counts_votes=counts_votes)
    narrator = _Narrator(scene, in_detail=in_detail)
    story: list[Moment] = []
    updates: list[Moment] = []
    shown = ""
    for scene.now, events in groupby(_events(play), key=lambda event: event[0]):
        text, is_notable = narrator.step(events)
        if is_notable or text != shown:
            (story if is_notable else updates).append((scene.now, text))
        shown = text
    if play["safety"] and not scene.has_faults:
        end = play["duration_ms"]
        story, updates = ([each for each in some if each[0] < end] for some in (story, updates))
        story.append((end, _who_has_sent(play["messages"])))
    chosen = [(at, instance, *cell[:2]) for instance, (at, cell) in scene.chosen.items()]
    return {"story": story, "updates": updates, "chosen": chosen}


Event = tuple[float, str, Any]

_ORDER = ("faults", "arrivals", "states", "timers", "sends", "refusals", "replies")
"""How the events of one time are applied."""

_EFFECTS = {"view", "recovered"}
"""These stand among the faults, but are their effects."""

_FOLLOWED = {"Requests", "PreVote", "PrepareOk", "VoteGranted", "AppendEntries", "AppendRejected"}
"""The messages that change a scene, or are narrated."""


def _events(play: Mapping[str, Any]) -> list[Event]:
    events: list[Event] = [
        *((at, "faults", fault) for at, *fault in play["faults"] if fault[0] not in _EFFECTS),
        *((at, "states", change) for at, *change in play["states"]),
        *((at, "timers", change) for at, *change in play["timers"]),
        *((at, "replies", number) for at, number in play["completed"]),
    ]
    followed = {kind for kind, (_, about, _) in play["kinds"].items() if about is None} & _FOLLOWED
    refused = {number - play["first"] for number in play["refused"]}
    untold = {kind for kind, (*_, caption) in play["kinds"].items() if caption}
    for place, (sender, receiver, kind, _, sent, _, arrived, row) in enumerate(play["messages"]):
        is_new = kind in untold and arrived is not None
        if is_new or kind in followed or place in refused:
            fields = dict(zip(play["kinds"][kind][0], play["contents"][row], strict=False))
            view = fields["view"] if "view" in fields else fields.get("term", 0)
            message = Sent(host_of(sender), host_of(receiver), kind, view, fields, arrived)
            if is_new or kind in followed:
                events.append((sent, "sends", message))
            if arrived is not None:
                events.append((arrived, "refusals" if place in refused else "arrivals", message))
            untold -= {kind} if is_new else set()
    events = [event for event in events if event[0] <= play["duration_ms"]]
    return sorted(events, key=lambda event: (event[0], _ORDER.index(event[1])))


class _Narrator(Topic):
    """Applies the events of a play to its scene, and keeps the claims that hold."""

    def __init__(self, scene: Scene, *, in_detail: bool) -> None:
        super().__init__(scene)
        self._in_detail = in_detail
        self._values = Values(scene)
        self._elections = Elections(scene, self._values)
        self._handlers: dict[str, Callable[[Any], Iterable[Claim]]] = {
            "faults": Faults(scene).on_faults,
            "arrivals": self._elections.on_arrivals,
            "states": self._on_states,
            "timers": self._on_timers,
            "sends": self._on_sends,
            "refusals": self._elections.on_refusals,
            "replies": self._on_replies,
        }
        self._claims: list[Claim] = []
        self._shows_outlook = True
        self._obstacle = ""
        self._replied_at = 0.0

    def step(self, events: Iterable[Event]) -> tuple[str, bool]:
        """Apply the events of one time. Return the caption, and whether to stop for it."""
        new: list[Claim] = []
        kinds = set()
        for kind, alike in groupby(events, key=lambda event: event[1]):
            if claims := [*self._handlers[kind]([event[2] for event in alike])]:
                new += claims
                kinds.add(kind)
        new = [claim for claim in (*new, *self._values.progress()) if claim.holds()]
        if new:
            self._claims, self._shows_outlook = new, kinds == {"faults"}
        self._claims = [claim for claim in self._claims if claim.holds()]
        obstacle = self._clients_elsewhere() or self._values.gap()
        is_notable = self.once("start") or any(claim.is_notable for claim in new)
        if obstacle and obstacle != self._obstacle and not new:
            self._claims, is_notable = [], True
        self._obstacle = obstacle
        texts = [claim.text for claim in self._claims]
        if self._shows_outlook or not texts:
            texts.append(self._outlook(is_alone=not texts and not obstacle))
        return " ".join(filter(None, (*texts, obstacle))), is_notable

    # --- What the state allows ---

    def _outlook(self, *, is_alone: bool) -> str:
        """Return whether the protocol can make progress, and why."""
        scene, leader, needed = self.scene, self.scene.leader, self.play["votes_needed"]
        if not self.play["has_ballots"]:
            if self.play["owners"]:
                return self.say("turns") if is_alone else ""
            if not is_alone:
                return "" if needed else self.say("no_quorums")
            return self.say("leaderless" if leader is None else "fixed_leader", host=leader)
        if leader is None:
            return self.say("no_leader" if scene.can_elect() else "nobody_electable")
        voters = scene.voters(leader)
        keys = ("cannot_decide", "can_decide") if needed else ("has_no_quorum", "has_quorum")
        numbers = {"votes": len(voters), "all": len(scene.hosts), "needed": needed}
        key = keys[scene.can_decide(voters)]
        return self.say(key, host=leader, view=scene.view(leader), **numbers)

    def _clients_elsewhere(self) -> str:
        """Return that a leader could decide, but has no requests, if that is so."""
        scene, leader = self.scene, self.scene.leader
        if not self.play["clients_follow_leader"] or leader is None:
            return ""
        if scene.now < self._elections.elected_at + REDIRECT_MS:
            return ""
        if scene.clients_at in (None, leader) or not scene.can_decide(scene.voters(leader)):
            return ""
        if self._in_detail and self._replied_at:
            return ""  # Their only request is answered.
        return self.say("clients_elsewhere", host=leader, other=scene.clients_at)

    # --- Events ---

    def _on_states(self, changes: Sequence[tuple[int, ReplicaState | None]]) -> Iterator[Claim]:
        scene = self.scene
        replaced: dict[tuple[Instance, Cell, Cell], set[ReplicaId]] = defaultdict(set)
        for host, state in changes:
            before = scene.states.get(host)
            opened = scene.set_state(host, state)
            if state is None or before is None:
                continue
            yield from self._elections.on_state(host, before)
            if self._in_detail and state.is_leader and before.is_leader:
                yield from self._values.proposed(host, opened)
            if state.is_leader and "repeated" in self.templates:
                yield from self._values.repeated(host, opened)
            yield from self._values.learned(host)
            for instance, old in opened.items():
                new = scene.logs[host].get(instance, old)
                if (new.view != old.view) if scene.is_raft else (new.value != old.value):
                    replaced[instance, old, new._replace(is_learned=False)].add(host)
        if replaced:
            yield from self._values.replaced(*min(replaced.items(), key=lambda each: each[0][0]))

    def _on_sends(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        for message in messages:
            if self.play["kinds"][message.kind][2]:
                yield self._own_message(message)
            elif message.kind == "Requests":
                self.scene.clients_at = message.receiver
                if message.fields["are_copies"] == "yes":
                    self._values.resent.add(message.fields["requests"])
            elif message.kind == "VoteGranted":
                self.scene.votes[message.sender, message.view] = message.receiver
            elif message.kind == "PreVote":
                yield from self._elections.on_pre_vote(message)
        yield from self._elections.on_retries(messages)

    def _own_message(self, message: Sent) -> Claim:
        """Describe the first message of a type that has a `caption`."""
        *_, caption = self.play["kinds"][message.kind]
        fields = {name: str(field) for name, field in message.fields.items()}
        return self.claim(
            "own_message",
            lambda: self.scene.now < message.arrived,
            host=message.sender,
            caption=re.sub(r"\{(\w+)\}", lambda name: fields.get(name[1], name[0]), caption),
            kind=message.kind,
        )

    def _on_timers(self, changes: Sequence[tuple[ReplicaId, float | None]]) -> Iterable[Claim]:
        self.scene.timers.update(changes)
        return ()

    def _on_replies(self, _: Sequence[int]) -> Iterator[Claim]:
        """Describe the end of an outage."""
        scene = self.scene
        waited_ms, self._replied_at = scene.now - self._replied_at, scene.now
        if scene.has_faults and waited_ms > WAIT_MS and not self._in_detail:
            outage = f"{waited_ms:.0f}"
            yield self.claim(
                "replies", lambda: scene.now - self._replied_at < WAIT_MS, outage=outage
            )


def _who_has_sent(messages: Sequence[Sequence[Any]]) -> str:
    """Return which hosts have disseminated the requests, as a sentence."""
    sent: Counter[int] = Counter()
    for sender, receiver, _, size, *_ in messages:
        if host_of(sender) != host_of(receiver) and CLIENTS not in (sender, receiver):
            sent[host_of(sender)] += size
    if not sent:
        return sentences.PAXOS["sent_nothing"]
    host, size = sent.most_common(1)[0]
    share = size / sent.total()
    key = "sent_most" if share > 0.6 else "sent_alike"
    return sentences.write(sentences.PAXOS[key], {"host": host, "share": round(100 * share)})
