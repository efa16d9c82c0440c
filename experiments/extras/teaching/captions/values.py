"""Captions that follow proposed values until they are chosen and learned, or replaced."""

from collections.abc import Iterator, Mapping
from functools import partial

from actors.protocols.types import Instance, ReplicaId
from experiments.extras.teaching.captions.scene import Cell, Scene
from experiments.extras.teaching.captions.topic import Claim, Topic
from experiments.extras.teaching.message_contents import NO_OP_NAME


class Values(Topic):
    """Makes claims about the values in the logs of all hosts."""

    def __init__(self, scene: Scene) -> None:
        super().__init__(scene)
        self.followed: set[Instance] = set()
        """The instances that are narrated until they are learned."""
        self.resent: set[str] = set()
        """The values that clients have sent more than once."""
        self._gap: Instance | None = None
        """In Mencius, the failed host's instance that a caption has reported as blocking."""

    def proposed(self, host: ReplicaId, opened: Mapping[Instance, Cell]) -> Iterator[Claim]:
        """Describe a leader's first new proposal. `opened` has its earlier open instances."""
        for instance, view, _, value in self.scene.states[host].accepted:
            if instance not in opened:
                self.followed.add(instance)
                fields = {"host": host, "value": value, "instance": instance, "view": view}
                yield self.claim("proposed", partial(self._is_open, host, instance), **fields)
                yield from self._describe_conflicts(instance, str(value))
                return

    def _describe_conflicts(self, instance: Instance, value: str) -> Iterator[Claim]:
        """Describe that other leaders have proposed another value in the same instance."""
        for other, old in self.scene.rivals(instance, value).items():
            if "conflict" in self.templates and self.scene.leads(other, old.view or 0):
                holds = partial(self._is_open, other, instance)
                yield self.claim("conflict", holds, other=other, old=old.value, other_view=old.view)

    def repeated(self, host: ReplicaId, opened: Mapping[Instance, Cell]) -> Iterator[Claim]:
        """Describe that a leader has appended a request that its log already has."""
        log = self.scene.logs[host]
        for instance, view, _, value in self.scene.states[host].accepted:
            if value in self.resent and instance not in opened and view == self.scene.view(host):
                first = min(index for index, cell in log.items() if cell.value == value)
                if first < instance:
                    fields = {"value": value, "instance": instance, "other_instance": first}
                    yield self.claim("repeated", partial(self._is_open, host, instance), **fields)

    def _is_open(self, host: ReplicaId, instance: Instance) -> bool:
        return host in self.scene.states and not self.scene.has_learned(host, instance)

    def progress(self) -> Iterator[Claim]:
        """Describe how far the followed values have come."""
        scene = self.scene
        leader = scene.leader
        for instance in sorted(self.followed & scene.chosen.keys()):
            chosen_ms, cell = scene.chosen[instance]
            if leader is not None and scene.has_learned(leader, instance):
                self.followed.remove(instance)
                value = scene.logs[leader].get(instance, cell).value
                fields = {"host": leader, "value": value, "instance": instance}
                yield self.claim("learned", partial(scene.has_learned, leader, instance), **fields)
            elif chosen_ms == scene.now and cell.view == scene.view(leader or 0):
                yield self.chosen(instance)
        if scene.is_raft and scene.counts_votes and leader is not None:
            yield from self._describe_uncommitted(leader)
        yield from self._describe_closed_gap()

    def _describe_closed_gap(self) -> Iterator[Claim]:
        scene = self.scene
        gap = self._gap
        if gap is not None and gap in scene.chosen and scene.is_learned(gap):
            self._gap = None
            _, cell = scene.chosen[gap]
            fields = {"host": self._owner(gap), "value": cell.value}
            yield self.claim("gap_closed", partial(scene.is_learned, gap), instance=gap, **fields)

    def _describe_uncommitted(self, leader: ReplicaId) -> Iterator[Claim]:
        """Describe an entry of an older term that a majority stores, as in figure 8 of Raft."""
        scene = self.scene
        state = scene.states[leader]
        if not state.accepted or state.accepted[0].view == state.view:
            return
        instance, view, _, value = state.accepted[0]

        def holds() -> bool:
            is_stored = scene.can_decide(scene.holders(instance, Cell(view, str(value))))
            return is_stored and instance not in scene.chosen and scene.leads(leader, state.view)

        if holds() and self.once("uncommitted", state.view):
            fields = {"instance": instance, "other_view": view, "view": state.view}
            yield self.claim("uncommitted", holds, **fields)

    def replaced(
        self, change: tuple[Instance, Cell, Cell], hosts: set[ReplicaId]
    ) -> Iterator[Claim]:
        """Describe that hosts give up a value that was never chosen.

        `change` is the instance, the old cell and the new cell.
        """
        scene = self.scene
        instance, old, new = change
        _, chosen = scene.chosen.get(instance, (0.0, new))  # If none is chosen yet, assume `new`.
        was_chosen = scene.is_same_entry(chosen, old)
        if scene.counts_votes and old.view is not None and not was_chosen:
            yield self.claim(
                "replaced",
                lambda: hosts <= set(scene.holders(instance, new)),
                hosts=hosts,
                instance=instance,
                old=old.value,
                other_view=old.view,
                value=new.value,
                view=new.view,
            )

    def learned(self, host: ReplicaId) -> Iterator[Claim]:
        """Describe what is notable in a host's new decisions.

        That is the first disagreement with another host, and the first skip of Mencius: a no-op
        that the owner of an instance decides without votes.
        """
        scene = self.scene
        for instance, view, value in scene.states[host].learned:
            holds = partial(scene.has_learned, host, instance)
            for other, old in scene.rivals(instance, str(value)).items():
                if old.is_learned and self.once("disagreement"):
                    self.followed.discard(instance)
                    fields = {"instance": instance, "value": value, "old": old.value}
                    yield self.claim("disagreement", holds, host=host, other=other, **fields)
            is_skipped = value == NO_OP_NAME and view is None and self._owner(instance) == host
            if is_skipped and not self._is_in_other_logs(instance, host) and self.once("skipped"):
                yield self.claim("skipped", holds, host=host, instance=instance)

    def _is_in_other_logs(self, instance: Instance, host: ReplicaId) -> bool:
        return any(instance in log for other, log in self.scene.logs.items() if other != host)

    def gap(self) -> str:
        """Return a sentence if execution waits for an instance whose owner has failed.

        Otherwise return an empty string.
        """
        scene = self.scene
        if not self.play["owners"] or not scene.running:
            return ""
        largest_side, *_ = scene.partitions()
        instance = max(scene.states[host].first_undecided for host in largest_side)
        owner = self._owner(instance)
        if owner is None or owner in largest_side or max(scene.chosen, default=-1) <= instance:
            return ""
        if any(scene.has_learned(host, instance) for host in largest_side):
            return ""
        self._gap = instance
        if owner not in scene.states:
            fault = "down"
        elif owner in scene.paused:
            fault = "paused"
        else:
            fault = "partitioned"
        return self.say("gap", instance=instance, host=owner, fault=fault)

    def _owner(self, instance: Instance) -> ReplicaId | None:
        """Return the host that owns an instance, or None if hosts do not take turns."""
        owners = self.play["owners"]
        place = instance - self.play["first_instance"]
        return owners[place] if 0 <= place < len(owners) else None
