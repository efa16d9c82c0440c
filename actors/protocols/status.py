"""What a replica tells the checker, the simulator and a run on Ray about itself."""

from typing import Any, NamedTuple

from actors.protocols.types import ReplicaId, View


class Status(NamedTuple):
    """The state of a replica. The defaults describe a leaderless protocol.

    A protocol with several leaders reports one of them. That one is the fault target `leader`.
    """

    leader: ReplicaId | None = None
    """The leader of its view, who may still be a candidate. None if the protocol has no leader."""
    is_leader: bool = False
    """Whether it is that leader, and may propose."""
    view: View = 0
    views_per_term: int = 1
    """Views per term, for protocols that give each candidate in a term its own view."""
    is_recovering: bool = False
    """Whether it has restarted and not rejoined yet."""
    decided: int = 0
    """The number of instances that it knows to be decided, up to the first gap."""
    can_split_votes: bool = False
    """Whether several candidates may compete in one view, and one with an older log loses."""
    is_successor: bool = False
    """Whether it has started its view because the leader transferred the leadership to it."""

    @property
    def term(self) -> int:
        """The ballot or term, which users see instead of the view."""
        return self.view // self.views_per_term

    def gauges(self) -> dict[str, float]:
        """Return the gauges that figures use to show which replicas are leading or recovering."""
        return {
            "view": self.term,
            "leads": float(self.is_leader),
            "recovering": float(self.is_recovering),
        }


def status_of(replica: Any) -> Status:
    """Return the status of a replica. Raise TypeError if a user's replica reports none."""
    status = replica.status() if callable(getattr(replica, "status", None)) else None
    if not isinstance(status, Status):
        raise TypeError(f"{type(replica).__name__} must define `status`, which returns a Status")
    return status


def log_of(replica: object) -> Any:
    """Return the `LeaderLog` of a replica, or None. The log reveals more than the status."""
    return getattr(replica, "ordering", None)


def suspect_leader(replica: Any, now: float) -> None:
    """Inject a false suspicion, unless the replica is recovering or has no `suspect_leader`."""
    if hasattr(replica, "suspect_leader") and not status_of(replica).is_recovering:
        replica.suspect_leader(now)
