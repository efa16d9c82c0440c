"""A proof is shown with what led to its steps."""

from actors.checker.violations import Fact
from actors.protocols.messages import Propose
from actors.protocols.types import NodeId
from actors.simulation.trace import Event
from experiments.extras.checking.evidence import with_causes


def test_a_step_follows_its_message_and_earlier_crashes() -> None:
    zero, one, two = (NodeId("replica", number) for number in range(3))
    trace = [
        Event(0.0, "start", zero),
        Event(1.0, "crash", two),
        Event(1.5, "receive", one, zero, Propose(0, 6, b"", 0)),
        Event(2.0, "receive", one, zero, Propose(0, 7, bytes(1000), 0)),
        Event(3.0, "crash", zero),
    ]
    step = Fact(2.0, "replica 1 executes", 1)
    crash, cause, last = with_causes([step], trace)
    assert (crash.at_s, crash.host, last) == (1.0, 2, step)
    assert "Propose(view=0, instance=7, value=<1000 bytes>" in cause.text
