"""How a protocol shows its own log and messages in the playground.

docs/guides/teaching.md#show-your-own-protocol has an example.

The playground is the page that animates a simulated run. Each of these parts is optional, and only
used while the run is recorded:

- The replica's `show_slot(instance)` returns a `Slot`. The calls begin with the first instance that
  the replica has not learned. It must not raise for one that it has dropped or does not know.
- The replica's `show_state()` returns a short text, shown below its host's name.
- A message's class attribute `caption` says what its sender does: "suggests {value} in {instance}".
"""

from typing import NamedTuple

from actors.protocols.types import ReplicaId


class Slot(NamedTuple):
    """What a replica knows of one instance of its log."""

    value: bytes | None = None
    """None if it has none, and empty for the no-op. Equal values get the same letter."""
    is_learned: bool = False
    """Whether the replica knows that the value is chosen."""
    ballot: int | None = None
    """The ballot in which it has accepted the value, if the protocol has ballots."""
    votes: int = 0
    """The replicas whose votes for the value it has counted, with one bit for each."""
    owner: ReplicaId | None = None
    """The host that owns the instance, if hosts take turns."""
