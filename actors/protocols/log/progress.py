"""How far a replica has come. Flow control, leadership transfer and reports share this definition.

A replica has *acknowledged* an instance once it has reported executing it, and the proposal is no
longer queued for it. A message leaves only after its sender's votes are synced, so acknowledgements
are durable, and a slow disk delays them just as a slow link or CPU does.

The report alone is not enough. A follower that fetches decisions from its peers can execute far
ahead of the proposals in the leader's send queue, but cannot join a quorum until that queue drains.
Its votes then arrive *late*, after the report that covers them, and mark its real position.
"""

from dataclasses import dataclass
from math import inf

from actors.protocols.types import Instance


@dataclass(slots=True)
class Progress:
    """What one replica has told this one about its log, like `Progress` in etcd's raft."""

    undecided: Instance = 0
    """The replica knows all decisions below this instance, so catch-up can fetch them from it."""
    executed: Instance = 0
    """The replica has executed all instances below this one."""
    voted: Instance = 0
    """The instance after the highest one for which it has sent this replica a vote."""
    votes_until: float = -inf
    """When that vote expires. Later proposals may be lost, or their votes may take other routes."""
    votes_late: bool = False

    def record_vote(self, instance: Instance, expires_at: float) -> None:
        """Record a vote, unless it is a duplicate or was overtaken."""
        if instance >= self.voted:
            self.voted, self.votes_until = instance + 1, expires_at
            self.votes_late = instance < self.executed

    def acknowledged(self, now: float) -> Instance:
        """Return the first instance that the replica has not acknowledged."""
        return self.voted if self.votes_late and now < self.votes_until else self.executed
