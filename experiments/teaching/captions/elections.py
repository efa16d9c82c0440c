"""Says why a host campaigns, why others refuse it or a leader, and what a winner finds."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from math import inf
from typing import Any

from actors.protocols.log.peers import EARLY_S
from actors.protocols.quorums import bits
from actors.protocols.types import Instance, ReplicaId, View, leader_of
from actors.simulation.recording import ReplicaState
from experiments.teaching.captions.scene import Scene
from experiments.teaching.captions.topic import WAIT_MS, Claim, Sent, Topic
from experiments.teaching.captions.values import Values

ATTEMPTS_NARRATED = 3
"""At how many attempts of one election the clock stops. Three show that candidates duel."""


class Elections(Topic):
    """Ballots, terms and votes."""

    def __init__(self, scene: Scene, values: Values) -> None:
        super().__init__(scene)
        self.elected_at = -inf
        """When the last leader was elected."""
        self._values = values
        self._attempts = 0  # Since then.
        self._promised: dict[tuple[ReplicaId, View], list[Sent]] = defaultdict(list)
        self._refused: dict[tuple[ReplicaId, View], set[ReplicaId]] = defaultdict(set)
        self._conflicts: set[tuple[float, ReplicaId, ReplicaId, Instance]] = set()

    def on_state(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe that a host has changed its role, if it has."""
        state = self.scene.states[host]
        if state.promises and not (before.promises and before.view == state.view):
            yield from self._campaign(host, before)
        if state.is_leader and not (before.is_leader and before.view == state.view):
            yield from self._elected(host, before)
        elif before.is_leader and not state.is_leader and not state.promises:
            yield from self._stepped_down(host, before)

    def on_pre_vote(self, message: Sent) -> Iterator[Claim]:
        """Describe that an election timer of Raft has expired."""
        scene, host, view, until = (
            self.scene,
            message.sender,
            message.view,
            self.scene.now + WAIT_MS,
        )

        def holds() -> bool:
            return scene.view(host) == view - 1 and scene.now < until

        if self.once("pre_vote", host, scene.now):
            yield self.claim("pre_vote", holds, host=host, view=view)

    def on_arrivals(self, messages: Sequence[Sent]) -> Sequence[Claim]:
        """Record the promises that have reached candidates, and the rejections at leaders."""
        for message in messages:
            if message.kind == "PrepareOk":
                self._promised[message.receiver, message.view].append(message)
            elif message.kind == "AppendRejected" and self.scene.is_raft:
                index = message.fields["conflict_index"]
                self._conflicts.add((self.scene.now, message.receiver, message.sender, index))
        return ()

    def _campaign(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe why a host campaigns, and against whom."""
        scene, view = self.scene, self.scene.states[host].view
        self._attempts += 1
        is_notable = self._attempts <= ATTEMPTS_NARRATED
        text = f"{self._reason(host, before)} {self.say('campaign', host=host, view=view)}"
        yield Claim(text.strip(), lambda: scene.campaigns(host, view), is_notable)
        rivals = [(its.view, each) for each, its in scene.states.items() if its.promises]
        if rivals := [rival for rival in rivals if rival[1] != host]:
            other_view, other = max(rivals)
            key = "higher" if view > other_view else "lower" if view < other_view else "same"
            if key in self.templates:
                yield Claim(
                    self.say(key, other=other, other_view=other_view),
                    lambda: scene.campaigns(host, view) and scene.campaigns(other, other_view),
                    is_notable,
                )

    def _reason(self, host: ReplicaId, before: ReplicaState) -> str:
        """Return why a host has given up on its leader. Raft's reason comes with its pre-vote."""
        scene = self.scene
        if host in scene.forced:
            scene.forced.remove(host)
            return self.say("forced", host=host)
        if scene.is_raft:
            return ""
        other, expires = leader_of(before.view, len(scene.hosts)), scene.timers.get(host)
        if expires is not None and expires <= scene.now + 1e3 * EARLY_S:
            return self.say("timer", host=host, other=other)
        its = before if other == host else scene.states.get(other)
        if its is None or its.view != before.view:
            return ""
        return self.say("reported" if its.is_leader or its.promises else "orphaned", other=other)

    def _elected(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe that a host leads, what it has found, and who does not know yet."""
        scene, view = self.scene, self.scene.states[host].view
        self._attempts, self.elected_at = 0, scene.now
        self._values.followed.clear()
        is_alone = not before.promises  # As in an exercise that skips phase 1.
        key = "unelected" if is_alone else "elected"
        yield self.claim(key, lambda: scene.leads(host, view), host=host, view=view)
        if not is_alone:
            yield from self._found(host, before)
        leaders = sorted((its.view, each) for each, its in scene.states.items() if its.is_leader)
        for other_view, other in [each for each in leaders if each[0] < view][-1:]:
            holds = partial(scene.leads, other, other_view)
            yield self.claim("old_leader", holds, other=other, other_view=other_view)

    def _found(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe which value a new leader must preserve."""
        scene, state = self.scene, self.scene.states[host]
        reported = [*before.accepted]
        promises = self._promised[host, state.view]
        for other in {each.sender for each in promises} & scene.states.keys():
            reported += scene.states[other].accepted
        older = [each for each in reported if each.instance >= state.first_undecided]
        if not older:

            def holds() -> bool:  # A late promise may still report one.
                is_free = all(each.fields["accepted"] == "none" for each in promises)
                return is_free and scene.leads(host, state.view)

            yield self.claim("found_nothing", holds)
            return
        instance, view, _, value = min(older, key=lambda each: (each.instance, -(each.view or 0)))
        lower = [each for each in older if each.instance == instance and each.value != value]
        if (proposed := scene.logs[host].get(instance)) is None:
            return
        key, fields = "found", {"value": value, "other_view": view}
        if proposed.value != value:  # The protocol is flawed.
            key, fields = "found_ignored", {**fields, "old": value, "value": proposed.value}
        elif lower:
            key = "found_highest"
            fields |= {"view": view, "old": lower[0].value, "other_view": lower[0].view}
        if key in self.templates:
            self._values.followed.add(state.accepted[-1].instance if scene.is_raft else instance)
            yield self.claim(
                key,
                lambda: scene.leads(host, state.view) and not scene.has_learned(host, instance),
                instance=instance,
                **fields,
            )

    def _stepped_down(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        scene, view = self.scene, self.scene.states[host].view
        key = "deposed" if view > before.view else "resigned"
        if key in self.templates:
            yield self.claim(key, lambda: scene.view(host) == view, host=host, view=view)

    # --- Refusals ---

    def on_refusals(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        """Describe who rejects a proposal or a candidate, and why."""
        scene = self.scene
        alike: dict[tuple[str, tuple[tuple[str, Any], ...]], set[ReplicaId]] = defaultdict(set)
        for message in messages:
            sender, receiver, kind, view, *_ = message
            if receiver not in scene.states:
                continue
            key, fields = self._objection(message)
            if self.once(kind, sender, receiver, view, key == "mismatch" and fields["instance"]):
                alike[key, tuple(fields.items())].add(receiver)
                if kind == "RequestVote":
                    self._refused[sender, view].add(receiver)
        for (key, items), hosts in alike.items():
            if key:
                fields = dict(items)
                text = self.say(key, hosts=hosts, **fields)
                compares_logs = key in ("older_term", "shorter_log")
                watched = hosts | {fields["other"]} if compares_logs else hosts
                is_notable = key == "stale_proposal" or self._attempts < ATTEMPTS_NARRATED
                holds = self._stay(watched, with_logs=compares_logs or key == "mismatch")
                yield Claim(text, holds, is_notable)
        for host, view in {(each.sender, each.view) for each in messages} & self._refused.keys():
            yield from self._defeat(host, view)

    def on_retries(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        """Describe that a leader of Raft answers rejections with earlier entries."""
        scene = self.scene
        alike: dict[tuple[ReplicaId, Instance], set[ReplicaId]] = defaultdict(set)
        for host, follower, kind, _, fields, _ in messages:
            if kind == "AppendEntries" and scene.is_raft:  # An own protocol may use that name.
                index = fields["prev_log_index"] + 1
                if (scene.now, host, follower, index) in self._conflicts:
                    alike[host, index].add(follower)
        for (host, index), hosts in alike.items():
            holds = self._stay({host, *hosts}, with_logs=True)
            yield self.claim("backs_up", holds, host=host, hosts=hosts, instance=index)

    def _stay(self, hosts: set[ReplicaId], *, with_logs: bool) -> Callable[[], bool]:
        """Return a test of whether hosts are still in their views, and their logs end as now."""
        scene = self.scene

        def look() -> object:
            return [(scene.view(each), with_logs and scene.last_entry(each)) for each in hosts]

        now = look()
        return lambda: look() == now

    def _objection(self, message: Sent) -> tuple[str, dict[str, Any]]:
        """Return the sentence that says why a message is rejected, with its fields, or nothing."""
        scene, (other, voter, kind, view, fields, _) = self.scene, message
        its_view = scene.states[voter].view
        if view < its_view and kind != "PreVote":
            key = "stale_proposal" if "value" in fields else "stale_campaign"
            value = None if scene.is_raft else fields.get("value")
            return key, {"other": other, "other_view": view, "view": its_view, "value": value}
        if kind == "RequestVote" and scene.votes.get((voter, view), other) != other:
            host = scene.votes[voter, view]
            key = "voted_itself" if host == voter else "voted"
            return key, {"other": other, "host": host, "view": view}
        if "prev_log_index" in fields:
            index, term = fields["prev_log_index"], fields["prev_log_term"]
            cell = scene.logs[voter].get(index)
            if cell is None or cell.view != term:  # Or else another message has just brought it.
                return "mismatch", {"other": other, "instance": index, "other_view": term}
        # If a request is late, the picture shows another log of its candidate.
        elif scene.last_entry(other) == (fields.get("last_log_term"), fields.get("last_log_index")):
            term, index = scene.last_entry(voter)
            other_term, other_index = scene.last_entry(other)
            if other_term < term:
                return "older_term", {"other": other, "other_view": other_term, "view": term}
            if other_term == term and other_index < index:
                ends = {"instance": index, "other_instance": other_index}
                return "shorter_log", {"other": other, "view": term, **ends}
        return "", {}

    def _defeat(self, host: ReplicaId, view: View) -> Iterator[Claim]:
        """Describe that too many have refused a candidate, or all candidates of a term."""
        scene = self.scene

        def has_lost(candidate: ReplicaId) -> bool:
            given = {
                voter for (voter, at), to in scene.votes.items() if (at, to) == (view, candidate)
            }
            left = {*scene.running} - self._refused.get((candidate, view), set())
            can_win = scene.quorums.can_promise(bits(given | left))
            return scene.campaigns(candidate, view) and not can_win

        candidates = [each for each in scene.hosts if scene.campaigns(each, view)]
        if len(candidates) == 1:
            yield self.claim("lost", lambda: has_lost(host), host=host, view=view)
        elif candidates and all(map(has_lost, candidates)) and self.once("split", view):
            yield self.claim("split", lambda: all(map(has_lost, candidates)), view=view)
