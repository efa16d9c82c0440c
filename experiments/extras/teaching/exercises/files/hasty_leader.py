"""A leader that skips phase 1.

This replica suspects the leader, and starts to propose at once in a higher view (a ballot, in
Paxos). But a quorum may have accepted batches that this replica has never seen. They are chosen,
and it proposes other batches in their instances.

Run phase 1 first: send `Prepare(view)` to all replicas. Each answers with a promise that lists what
it has accepted. Lead once a quorum has promised, and propose those batches again.
"""

from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos, Prepare
from paxoscope.protocol import NodeId, Protocol


class Replica(Paxos):
    """A replica that replaces a suspected leader.

    `self.send_all(message)` sends to all replicas, this one included. `self.is_quorum(count)`
    returns whether that many replicas are a quorum. `self.choose(promises)` returns the batches to
    propose again, for `self.lead(batches)`.
    """

    def start_view(self, view: int) -> None:
        """Try to lead `view`, because this replica suspects the leader."""
        self.promises = {}  # The accepted batches of each replica that has promised.
        self.join(view)
        self.lead({})

    def on_promise(self, sender: NodeId, view: int, accepted: Batches) -> None:
        """Handle a promise (phase 1b): `sender` has promised `view`, and accepted these batches.

        A promise may arrive late: after this replica has become leader (`self.ordering.is_leader`),
        or after it has joined a higher view.
        """


PROTOCOL = Protocol("hasty_leader", "exercise 4", Replica, crash_models=CRASH_MODELS)
