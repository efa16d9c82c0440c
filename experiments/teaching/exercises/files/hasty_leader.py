"""A new leader that does not ask.

The leader is silent, and this replica takes over at once. But a majority may have accepted batches
of the old leader that this replica does not know. It gives their numbers to other batches.

First ask all replicas what they have accepted: send them `Prepare(view)`. Each answers with a
promise. Lead once a majority has answered, and begin with the batches that they have accepted.
"""

from actors.protocols.registry import Protocol
from actors.protocols.types import NodeId
from experiments.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos, Prepare


class Replica(Paxos):
    """A replica that replaces a silent leader.

    `self.send_all(message)` sends to all replicas, this one included. `self.is_quorum(number)` says
    whether so many are a majority. `self.choose(answers)` returns the batches to begin with, for
    `self.lead(batches)`.
    """

    def start_view(self, view: int) -> None:
        """Try to lead `view`, because the leader is silent."""
        self.promises = {}  # Who has answered, and with what.
        self.join(view)
        self.lead({})

    def on_promise(self, sender: NodeId, view: int, accepted: Batches) -> None:
        """Handle an answer: `sender` follows `view`, and has accepted these batches before.

        Some answers are late. Then this replica leads already (`self.ordering.is_leader`), or it
        has joined a higher view than that of the answer.
        """


PROTOCOL = Protocol("hasty_leader", "exercise 4", Replica, crash_models=CRASH_MODELS)
