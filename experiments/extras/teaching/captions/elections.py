"""Captions about elections: why a host campaigns, why others refuse it, and what a winner finds.

This topic selects its sentences by keys such as "elected". Paxos and Raft have different sets of
`templates`, so a key may be missing.

From its base class, the topic has `say`, which fills in a template, `claim`, which makes a claim of
one, and `once`, which is true only for the first call with the same arguments. In templates, `host`
is the host that a sentence is about, and `other` is its rival or the sender of a message.

The narrator calls the `on_...` methods, and each returns claims. `Values` is the topic that
narrates the instances in its set `followed` until they are learned. An election changes that set.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from math import inf
from typing import Any

from actors.protocols.log.peers import EARLY_S
from actors.protocols.quorums import bits
from actors.protocols.types import Instance, ReplicaId, View, leader_of
from actors.simulation.recording import ReplicaState
from experiments.extras.teaching.captions.scene import Scene
from experiments.extras.teaching.captions.topic import WAIT_MS, Claim, Sent, Topic
from experiments.extras.teaching.captions.values import Values

ATTEMPTS_NARRATED = 3
"""The number of attempts per election that pause the playback. Three show that candidates duel."""

_NOTHING_ACCEPTED = "none"
"""The field `accepted` of a promise that reports no value. A play records it as text."""

_Objection = tuple[str, tuple[tuple[str, Any], ...]]
"""Why a host rejects a message: the key of a template, and the items of its fields."""


class Elections(Topic):
    """Makes claims about ballots, terms and votes."""

    def __init__(self, scene: Scene, values: Values) -> None:
        super().__init__(scene)
        self.elected_at = -inf
        """When the last leader was elected."""
        self._values = values
        self._attempts = 0
        """The number of campaigns since the last leader was elected."""
        self._promised: dict[tuple[ReplicaId, View], list[Sent]] = defaultdict(list)
        """The promises that have reached each candidate in each view."""
        self._refused: dict[tuple[ReplicaId, View], set[ReplicaId]] = defaultdict(set)
        """The hosts that have refused each Raft candidate in each term."""
        self._conflicts: set[tuple[float, ReplicaId, ReplicaId, Instance]] = set()
        """Each rejection of entries: its arrival, the leader, the follower, and the index."""

    def on_state(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe that a host has changed its role, if it has."""
        state = self.scene.states[host]
        is_new_view = state.view != before.view
        # Only a candidate has `promises`.
        if state.promises and (is_new_view or not before.promises):
            yield from self._describe_campaign(host, before)
        if state.is_leader and (is_new_view or not before.is_leader):
            yield from self._describe_victory(host, before)
        elif before.is_leader and not state.is_leader and not state.promises:
            yield from self._describe_step_down(host, before)

    def on_pre_vote(self, message: Sent) -> Iterator[Claim]:
        """Describe that a Raft election timer has expired."""
        scene = self.scene
        host = message.sender
        view = message.view
        until = scene.now + WAIT_MS

        def holds() -> bool:
            return scene.view(host) == view - 1 and scene.now < until

        if self.once("pre_vote", host, scene.now):
            yield self.claim("pre_vote", holds, host=host, view=view)

    def on_arrivals(self, messages: Sequence[Sent]) -> Sequence[Claim]:
        """Record the promises that have reached candidates, and the rejections at leaders.

        Later events use these records. An arrival has no caption, so there are no claims to return.
        """
        for message in messages:
            if message.kind == "PrepareOk":
                self._promised[message.receiver, message.view].append(message)
            elif message.kind == "AppendRejected" and self.scene.is_raft:
                index = message.fields["conflict_index"]
                self._conflicts.add((self.scene.now, message.receiver, message.sender, index))
        return ()

    def _describe_campaign(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe why a host campaigns, and against whom."""
        scene = self.scene
        view = scene.states[host].view
        self._attempts += 1
        is_notable = self._attempts <= ATTEMPTS_NARRATED
        text = f"{self._campaign_reason(host, before)} {self.say('campaign', host=host, view=view)}"
        yield Claim(text.strip(), lambda: scene.campaigns(host, view), is_notable)
        rivals = [
            (state.view, other)
            for other, state in scene.states.items()
            if state.promises and other != host
        ]
        if not rivals:
            return
        other_view, other = max(rivals)
        if view > other_view:
            key = "higher"
        elif view < other_view:
            key = "lower"
        else:
            key = "same"
        if key in self.templates:
            yield Claim(
                self.say(key, other=other, other_view=other_view),
                lambda: scene.campaigns(host, view) and scene.campaigns(other, other_view),
                is_notable,
            )

    def _campaign_reason(self, host: ReplicaId, before: ReplicaState) -> str:
        """Return why a host has given up on its leader, or "" if there is no reason to show."""
        scene = self.scene
        if host in scene.forced:  # An injected fault has made the host suspect its leader.
            scene.forced.remove(host)
            return self.say("forced", host=host)
        if scene.is_raft:
            return ""  # `on_pre_vote` gives the reason.
        old_leader = leader_of(before.view, len(scene.hosts))
        expires_ms = scene.timers.get(host)
        tolerance_ms = 1e3 * EARLY_S  # A timer may fire slightly early.
        if expires_ms is not None and expires_ms <= scene.now + tolerance_ms:
            return self.say("timer", host=host, other=old_leader)
        # The election timer has not expired, so the old leader's state must explain the campaign.
        leader_state = before if old_leader == host else scene.states.get(old_leader)
        if leader_state is None or leader_state.view != before.view:
            return ""  # The old leader is down or in another view, so its state explains nothing.
        if leader_state.is_leader or leader_state.promises:
            # The old leader cannot reach a quorum, and has asked to be replaced.
            return self.say("reported", other=old_leader)
        # The old leader is still in its view, but neither leads nor campaigns: it has restarted.
        return self.say("orphaned", other=old_leader)

    def _describe_victory(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe that a host leads, what it has found, and who does not know yet."""
        scene = self.scene
        view = scene.states[host].view
        self._attempts = 0
        self.elected_at = scene.now
        self._values.followed.clear()  # Stop narrating the instances of the old leader.
        still_leads = partial(scene.leads, host, view)
        if before.promises:
            yield self.claim("elected", still_leads, host=host, view=view)
            yield from self._describe_inherited_value(host, before)
        else:  # As in an exercise that skips phase 1.
            yield self.claim("unelected", still_leads, host=host, view=view)
        old_leaders = [
            (state.view, other)
            for other, state in scene.states.items()
            if state.is_leader and state.view < view
        ]
        if old_leaders:
            other_view, other = max(old_leaders)
            holds = partial(scene.leads, other, other_view)
            yield self.claim("old_leader", holds, other=other, other_view=other_view)

    def _describe_inherited_value(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        """Describe which value a new leader must preserve, in the first instance that has one."""
        scene = self.scene
        state = scene.states[host]
        promises = self._promised[host, state.view]
        # The leader knows its own accepted values, and the ones that the promises report.
        accepted = list(before.accepted)
        for other in {promise.sender for promise in promises} & scene.states.keys():
            accepted += scene.states[other].accepted
        reported = [entry for entry in accepted if entry.instance >= state.first_undecided]
        if not reported:

            def holds() -> bool:  # A late promise may still report a value.
                nothing_is_reported = all(
                    promise.fields["accepted"] == _NOTHING_ACCEPTED for promise in promises
                )
                return nothing_is_reported and scene.leads(host, state.view)

            yield self.claim("found_nothing", holds)
            return

        instance = min(entry.instance for entry in reported)
        entries = [entry for entry in reported if entry.instance == instance]
        highest = max(entries, key=lambda entry: entry.view or 0)
        outdated = [entry for entry in entries if entry.value != highest.value]
        proposed = scene.logs[host].get(instance)
        if proposed is None:
            return
        # In these templates, `other_view` is the view in which `old` was accepted. The template
        # "found" has no `old`, so there it is the view in which `value` was accepted.
        fields: dict[str, object]
        if proposed.value != highest.value:  # The protocol is flawed.
            key = "found_ignored"
            fields = {"value": proposed.value, "old": highest.value, "other_view": highest.view}
        elif outdated:
            key = "found_highest"
            fields = {"value": highest.value, "view": highest.view}
            fields |= {"old": outdated[0].value, "other_view": outdated[0].view}
        else:
            key = "found"
            fields = {"value": highest.value, "other_view": highest.view}
        if key in self.templates:
            # Narrate the instance until it is learned. In Raft, that is the no-op at the end of the
            # new leader's log, because committing the no-op commits the old entry.
            self._values.followed.add(state.accepted[-1].instance if scene.is_raft else instance)
            yield self.claim(
                key,
                lambda: scene.leads(host, state.view) and not scene.has_learned(host, instance),
                instance=instance,
                **fields,
            )

    def _describe_step_down(self, host: ReplicaId, before: ReplicaState) -> Iterator[Claim]:
        scene = self.scene
        view = scene.states[host].view
        key = "deposed" if view > before.view else "resigned"
        if key in self.templates:
            yield self.claim(key, lambda: scene.view(host) == view, host=host, view=view)

    # --- Refusals ---

    def on_refusals(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        """Describe who rejects these messages and why, and which candidates lose as a result."""
        new_refusals = [message for message in messages if self._is_new_refusal(message)]
        for message in new_refusals:
            if message.kind == "RequestVote":
                self._refused[message.sender, message.view].add(message.receiver)
        yield from self._describe_objections(new_refusals)
        campaigns = {(message.sender, message.view) for message in messages}
        for host, view in campaigns & self._refused.keys():
            yield from self._describe_defeat(host, view)

    def _is_new_refusal(self, message: Sent) -> bool:
        """Return whether the receiver is up, and this is its first refusal of the kind.

        A refusal counts once per view, but a log mismatch counts once per index.
        """
        if message.receiver not in self.scene.states:
            return False
        key, fields = self._objection(message)
        index = fields["instance"] if key == "mismatch" else 0
        return self.once(message.kind, message.sender, message.receiver, message.view, index)

    def _describe_objections(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        """Describe why messages are rejected. Hosts with the same objection share a sentence."""
        objectors: dict[_Objection, set[ReplicaId]] = defaultdict(set)
        for message in messages:
            key, fields = self._objection(message)
            objectors[key, tuple(fields.items())].add(message.receiver)
        for (key, items), hosts in objectors.items():
            if key:  # The key is empty if the scene does not show the reason.
                yield self._refusal_claim(key, dict(items), hosts)

    def _refusal_claim(self, key: str, fields: dict[str, Any], hosts: set[ReplicaId]) -> Claim:
        """Return the claim that some hosts have the same objection to a message."""
        if key in ("older_term", "shorter_log"):  # These also describe the candidate's log.
            holds = self._are_unchanged(hosts | {fields["other"]}, with_logs=True)
        else:
            holds = self._are_unchanged(hosts, with_logs=key == "mismatch")
        # `_attempts` includes the current attempt. In the last narrated one, the playback pauses
        # for the campaign, but not for its refusals.
        is_notable = key == "stale_proposal" or self._attempts < ATTEMPTS_NARRATED
        return Claim(self.say(key, hosts=hosts, **fields), holds, is_notable)

    def on_retries(self, messages: Sequence[Sent]) -> Iterator[Claim]:
        """Describe that a Raft leader answers rejections with earlier entries."""
        scene = self.scene
        # The followers to which each leader resends from each index.
        followers_by_retry: dict[tuple[ReplicaId, Instance], set[ReplicaId]] = defaultdict(set)
        for message in messages:
            # A user's protocol that is not Raft may have a message of the same name.
            if message.kind == "AppendEntries" and scene.is_raft:
                leader, follower = message.sender, message.receiver
                index = message.fields["prev_log_index"] + 1
                if (scene.now, leader, follower, index) in self._conflicts:
                    followers_by_retry[leader, index].add(follower)
        for (host, index), hosts in followers_by_retry.items():
            holds = self._are_unchanged({host, *hosts}, with_logs=True)
            yield self.claim("backs_up", holds, host=host, hosts=hosts, instance=index)

    def _are_unchanged(self, hosts: set[ReplicaId], *, with_logs: bool) -> Callable[[], bool]:
        """Return a test that hosts keep their views and, if `with_logs`, their last entries."""
        scene = self.scene

        def snapshot() -> object:
            if with_logs:
                return [(scene.view(host), scene.last_entry(host)) for host in hosts]
            return [scene.view(host) for host in hosts]

        at_first = snapshot()
        return lambda: snapshot() == at_first

    def _objection(self, message: Sent) -> tuple[str, dict[str, Any]]:
        """Return the key and the fields of the sentence that says why a message is rejected.

        Both are empty if the scene does not show the reason.
        """
        scene = self.scene
        sender, voter = message.sender, message.receiver
        kind, view, fields = message.kind, message.view, message.fields
        voter_view = scene.states[voter].view
        if view < voter_view and kind != "PreVote":
            is_proposal = "value" in fields  # The names of proposals differ between protocols.
            key = "stale_proposal" if is_proposal else "stale_campaign"
            value = None if scene.is_raft else fields.get("value")
            return key, {"other": sender, "other_view": view, "view": voter_view, "value": value}
        voted_for = scene.votes.get((voter, view))
        if kind == "RequestVote" and voted_for is not None and voted_for != sender:
            key = "voted_itself" if voted_for == voter else "voted"
            return key, {"other": sender, "host": voted_for, "view": view}
        is_append_entries = "prev_log_index" in fields
        if is_append_entries:
            index, term = fields["prev_log_index"], fields["prev_log_term"]
            entry = scene.logs[voter].get(index)
            # If the entry matches, another message has just brought it, and no reason is visible.
            if entry is None or entry.view != term:
                return "mismatch", {"other": sender, "instance": index, "other_view": term}
            return "", {}
        return self._objection_to_log(message)

    def _objection_to_log(self, message: Sent) -> tuple[str, dict[str, Any]]:
        """Return the objection of a voter whose log is more up to date than the candidate's."""
        candidate, voter, fields = message.sender, message.receiver, message.fields
        other_term, other_index = self.scene.last_entry(candidate)
        if (other_term, other_index) != (fields.get("last_log_term"), fields.get("last_log_index")):
            return "", {}  # The request is late: the picture shows a different candidate log.
        term, index = self.scene.last_entry(voter)
        if other_term < term:
            return "older_term", {"other": candidate, "other_view": other_term, "view": term}
        if other_term == term and other_index < index:
            ends = {"instance": index, "other_instance": other_index}
            return "shorter_log", {"other": candidate, "view": term, **ends}
        return "", {}

    def _describe_defeat(self, host: ReplicaId, view: View) -> Iterator[Claim]:
        """Describe that too many hosts have refused a candidate, or all candidates of a term."""
        candidates = [other for other in self.scene.hosts if self.scene.campaigns(other, view)]

        def all_have_lost() -> bool:
            return all(self._has_lost(candidate, view) for candidate in candidates)

        if len(candidates) == 1:
            yield self.claim("lost", partial(self._has_lost, host, view), host=host, view=view)
        elif candidates and all_have_lost() and self.once("split", view):
            yield self.claim("split", all_have_lost, view=view)

    def _has_lost(self, candidate: ReplicaId, view: View) -> bool:
        """Return whether a host still campaigns in a view, but can no longer get a quorum."""
        scene = self.scene
        voted_for_it = {host for host in scene.hosts if scene.votes.get((host, view)) == candidate}
        may_vote_for_it = set(scene.running) - self._refused.get((candidate, view), set())
        possible_voters_mask = bits(voted_for_it | may_vote_for_it)
        can_win = scene.quorums.can_promise(possible_voters_mask)
        return scene.campaigns(candidate, view) and not can_win
