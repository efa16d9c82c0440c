"""Writes the captions of a play.

The narrator applies the events of the play, in order, to a `Scene`. A caption consists of
*claims*: sentences, each with a test of whether it is still true. An event brings new claims, from
the topics in the package `captions`, and each claim is dropped as soon as it is false. The
*outlook*, such as whether a leader has a quorum, is derived anew at each step. So the captions
stay right when a reader changes the faults or the settings.

The playback pauses at the captions in `story`. Those in `updates` are shown without a pause. The
play is a dict, whose fields `recorded_play` and `playground` describe.

Sentences are templates in the module `sentences`. `say` fills in the template with a key such as
"no_leader", and `claim` does the same and adds the test.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from actors.protocols.quorums import Quorums
from actors.protocols.types import Instance, ReplicaId
from actors.simulation.recording import ReplicaState
from experiments.extras.teaching.captions import sentences
from experiments.extras.teaching.captions.elections import Elections
from experiments.extras.teaching.captions.faults import Faults
from experiments.extras.teaching.captions.scene import Cell, Scene
from experiments.extras.teaching.captions.topic import WAIT_MS, Claim, Sent, Topic, host_of
from experiments.extras.teaching.captions.values import Values
from experiments.extras.teaching.recorded_play import CLIENTS

DOMINANT_SHARE = 0.6
"""A host that sends more than this share of all bytes is named as the one with the load."""

Moment = tuple[float, str]
"""A time in ms, and the caption from then on."""

REDIRECT_MS = 6.0
"""For this long after an election, clients may still be on their way to the new leader."""


def narrate(
    play: Mapping[str, Any], quorums: Quorums, *, counts_votes: bool, in_detail: bool = False
) -> dict[str, Any]:
    """Return the `story` and the `updates` of a play, and when each instance was `chosen`.

    With `in_detail`, the captions describe each value from its proposal until it is learned. With
    `counts_votes`, a value counts as chosen once a quorum has accepted it. Otherwise it counts as
    chosen only once a host has learned it.
    """
    scene = Scene(play, quorums, counts_votes=counts_votes)
    narrator = _Narrator(scene, in_detail=in_detail)
    story: list[Moment] = []
    updates: list[Moment] = []
    shown = ""
    for time_ms, events in groupby(_events(play), key=lambda event: event.time_ms):
        scene.now = time_ms
        text, is_notable = narrator.step(events)
        if is_notable:
            story.append((time_ms, text))
        elif text != shown:
            updates.append((time_ms, text))
        shown = text
    # A whole play without faults ends with a caption about which hosts have carried the load.
    is_whole = bool(play["safety"])  # The safety verdict is empty if only the start was played.
    if is_whole and not scene.has_faults:
        end_ms = play["duration_ms"]
        updates = [(time_ms, text) for time_ms, text in updates if time_ms < end_ms]
        story = [(time_ms, text) for time_ms, text in story if time_ms < end_ms]
        story.append((end_ms, _describe_load(play["messages"])))
    chosen = [
        (time_ms, instance, cell.view, cell.value)
        for instance, (time_ms, cell) in scene.chosen.items()
    ]
    return {"story": story, "updates": updates, "chosen": chosen}


class Event(NamedTuple):
    """Something that happens in a play."""

    time_ms: float
    kind: str
    """One of `_ORDER`."""
    subject: Any
    """What the handler of this kind takes, such as a message."""


_ORDER = ("faults", "arrivals", "states", "timers", "sends", "refusals", "replies")
"""The kinds of events, in the order in which simultaneous events are applied."""

EFFECTS = {"view", "recovered"}
"""Events that a play lists among its faults, although they are only the effects of faults."""

_NARRATED_MESSAGES = {
    "Requests",
    "PreVote",
    "PrepareOk",
    "VoteGranted",
    "AppendEntries",
    "AppendRejected",
}
"""The messages that change a scene, or are narrated."""


def _events(play: Mapping[str, Any]) -> list[Event]:
    """Return the events of a play in the order in which they are applied."""
    events = [
        *(Event(ms, "faults", fault) for ms, *fault in play["faults"] if fault[0] not in EFFECTS),
        *(Event(ms, "states", change) for ms, *change in play["states"]),
        *(Event(ms, "timers", change) for ms, *change in play["timers"]),
        *(Event(ms, "replies", number) for ms, number in play["completed"]),
        *_message_events(play),
    ]
    events = [event for event in events if event.time_ms <= play["duration_ms"]]
    return sorted(events, key=lambda event: (event.time_ms, _ORDER.index(event.kind)))


def _message_events(play: Mapping[str, Any]) -> Iterator[Event]:
    """Yield the events of the messages that matter to a story.

    These are the `_NARRATED_MESSAGES`, the refused messages, and the first message that arrives of
    each type that has a caption of its own.
    """
    # `play["kinds"]` has three items for each type of message: the names of its fields, its
    # description, and its caption. A type in a user's protocol may have the name of one of ours,
    # but only our shared types have None as their description.
    our_kinds = {kind for kind, (_, description, _) in play["kinds"].items() if description is None}
    narrated_kinds = our_kinds & _NARRATED_MESSAGES
    kinds_awaiting_caption = {kind for kind, (_, _, caption) in play["kinds"].items() if caption}
    refused = set(play["refused"])
    for number, record in enumerate(play["messages"], play["first"]):
        sender, receiver, kind, _, sent_ms, _, arrived_ms, contents_index = record
        is_narrated = kind in narrated_kinds
        if kind in kinds_awaiting_caption and arrived_ms is not None:
            kinds_awaiting_caption.remove(kind)
            is_narrated = True
        if not is_narrated and number not in refused:
            continue
        field_names, _, _ = play["kinds"][kind]
        fields = dict(zip(field_names, play["contents"][contents_index], strict=False))
        view = fields["view"] if "view" in fields else fields.get("term", 0)
        message = Sent(host_of(sender), host_of(receiver), kind, view, fields, arrived_ms)
        if is_narrated:
            yield Event(sent_ms, "sends", message)
        if arrived_ms is not None:
            yield Event(arrived_ms, "refusals" if number in refused else "arrivals", message)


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
        """Whether the caption also says if progress is possible, as it does after a fault."""
        self._obstacle = ""
        """The sentence about what keeps clients from getting replies, if anything does."""
        self._replied_at = 0.0

    def step(self, events: Iterable[Event]) -> tuple[str, bool]:
        """Apply the events of one time. Return the caption, and whether to stop for it."""
        new_claims, kinds_with_claims = self._apply(events)
        if new_claims:
            self._claims = new_claims
            self._shows_outlook = kinds_with_claims == {"faults"}
        self._claims = [claim for claim in self._claims if claim.holds()]
        # Clients may wait because they send to the wrong host, or because of a gap in the log.
        obstacle = self._clients_elsewhere() or self._values.gap()
        is_notable = self.once("start") or any(claim.is_notable for claim in new_claims)
        if obstacle and obstacle != self._obstacle and not new_claims:
            self._claims = []  # A new obstacle is news, and replaces the older claims.
            is_notable = True
        self._obstacle = obstacle
        texts = [claim.text for claim in self._claims]
        if self._shows_outlook or not texts:
            texts.append(self._outlook(is_alone=not texts and not obstacle))
        texts.append(obstacle)
        return " ".join(text for text in texts if text), is_notable

    def _apply(self, events: Iterable[Event]) -> tuple[list[Claim], set[str]]:
        """Apply events. Return the new claims that hold, and the kinds of events that made any."""
        claims: list[Claim] = []
        kinds_with_claims = set()
        for kind, same_kind in groupby(events, key=lambda event: event.kind):
            handle = self._handlers[kind]
            if new_claims := list(handle([event.subject for event in same_kind])):
                claims += new_claims
                kinds_with_claims.add(kind)
        claims += self._values.progress()
        return [claim for claim in claims if claim.holds()], kinds_with_claims

    # --- What the state allows ---

    def _outlook(self, *, is_alone: bool) -> str:
        """Return a sentence about whether the protocol can make progress, and why.

        If the sentence `is_alone`, the caption has no other.
        """
        if not self.play["has_ballots"]:
            return self._outlook_without_ballots(is_alone=is_alone)
        scene = self.scene
        leader = scene.leader
        if leader is None:
            return self.say("no_leader" if scene.can_elect() else "nobody_electable")
        voters = scene.voters(leader)
        needed = self.play["votes_needed"]
        if needed:
            key = "can_decide" if scene.can_decide(voters) else "cannot_decide"
        else:
            key = "has_quorum" if scene.can_decide(voters) else "has_no_quorum"
        numbers = {"votes": len(voters), "all": len(scene.hosts), "needed": needed}
        return self.say(key, host=leader, view=scene.view(leader), **numbers)

    def _outlook_without_ballots(self, *, is_alone: bool) -> str:
        """Return the outlook for a protocol that has no elections, which may be empty."""
        if self.play["owners"]:  # The hosts take turns to propose, as in Mencius.
            return self.say("turns") if is_alone else ""
        if not is_alone:
            return "" if self.play["votes_needed"] else self.say("no_quorums")
        leader = self.scene.leader
        return self.say("leaderless" if leader is None else "fixed_leader", host=leader)

    def _clients_elsewhere(self) -> str:
        """Return a sentence if the leader could decide, but the clients send to another host."""
        scene = self.scene
        leader = scene.leader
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
        """Apply new states of hosts, and describe the changes of their roles and logs."""
        scene = self.scene
        # A cell is what a host's log has in one instance. Collect the hosts that have replaced
        # cells, by the instance, the old cell and the new cell.
        replaced: dict[tuple[Instance, Cell, Cell], set[ReplicaId]] = defaultdict(set)
        for host, state in changes:
            before = scene.states.get(host)
            open_before = scene.set_state(host, state)  # Accepted, but not learned, until now.
            if state is None or before is None:
                continue
            yield from self._elections.on_state(host, before)
            if self._in_detail and state.is_leader and before.is_leader:
                yield from self._values.proposed(host, open_before)
            if state.is_leader and "repeated" in self.templates:
                yield from self._values.repeated(host, open_before)
            yield from self._values.learned(host)
            for instance, old in open_before.items():
                new = scene.logs[host].get(instance, old)
                if not scene.is_same_entry(old, new):
                    replaced[instance, old, new._replace(is_learned=False)].add(host)
        if replaced:
            in_first_instance = min(replaced, key=lambda change: change[0])
            yield from self._values.replaced(in_first_instance, replaced[in_first_instance])

    def _on_sends(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        for message in messages:
            _, _, caption = self.play["kinds"][message.kind]
            if caption:
                yield self._describe_captioned_message(message)
            elif message.kind == "Requests":
                self.scene.clients_at = message.receiver
                if message.fields["are_copies"] == "yes":
                    self._values.resent.add(message.fields["requests"])
            elif message.kind == "VoteGranted":
                self.scene.votes[message.sender, message.view] = message.receiver
            elif message.kind == "PreVote":
                yield from self._elections.on_pre_vote(message)
        yield from self._elections.on_retries(messages)

    def _describe_captioned_message(self, message: Sent) -> Claim:
        """Describe the first message of a type that has a `caption`."""
        *_, caption = self.play["kinds"][message.kind]
        fields = {name: str(field) for name, field in message.fields.items()}

        def fill_in(placeholder: re.Match[str]) -> str:
            """Return the field that `{name}` stands for. An unknown name stays as it is."""
            return fields.get(placeholder.group(1), placeholder.group())

        return self.claim(
            "own_message",
            lambda: self.scene.now < message.arrived,
            host=message.sender,
            caption=re.sub(r"\{(\w+)\}", fill_in, caption),
            kind=message.kind,
        )

    def _on_timers(self, changes: Sequence[tuple[ReplicaId, float | None]]) -> Iterable[Claim]:
        self.scene.timers.update(changes)
        return ()

    def _on_replies(self, _: Sequence[int]) -> Iterator[Claim]:
        """Describe the end of an outage."""
        scene = self.scene
        waited_ms = scene.now - self._replied_at
        self._replied_at = scene.now
        if scene.has_faults and waited_ms > WAIT_MS and not self._in_detail:
            outage = f"{waited_ms:.0f}"
            yield self.claim(
                "replies", lambda: scene.now - self._replied_at < WAIT_MS, outage=outage
            )


def sent_bytes(messages: Sequence[Sequence[Any]]) -> Counter[int]:
    """Return how many bytes each host has sent to other hosts in the messages of a play."""
    sent: Counter[int] = Counter()
    for sender, receiver, _, size, *_ in messages:
        if host_of(sender) != host_of(receiver) and CLIENTS not in (sender, receiver):
            sent[host_of(sender)] += size
    return sent


def _describe_load(messages: Sequence[Sequence[Any]]) -> str:
    """Return which hosts have disseminated the requests, as a sentence."""
    sent = sent_bytes(messages)
    if not sent:
        return sentences.PAXOS["sent_nothing"]
    host, size = sent.most_common(1)[0]
    share = size / sent.total()
    key = "sent_most" if share > DOMINANT_SHARE else "sent_alike"
    return sentences.write(sentences.PAXOS[key], {"host": host, "share": round(100 * share)})
