"""The three rules of flow control hold after any sequence of reports, outages and elections."""

from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.flow_control import FlowControl
from actors.protocols.log.log import Log
from actors.protocols.log.peers import Peers
from actors.protocols.node import EffectBuffer
from actors.protocols.registry import quorums_of
from actors.services.null import NullService

CONFIG = Config(lagging_replicas="wait", execution_backlog_max=8)
BOUND = 8 // 2 + 3 * 2

History = list[tuple[str, int]]
EVENTS = st.sampled_from(["execute", "execute", "report", "report", "connect", "elect"])
HISTORIES = st.lists(st.tuples(EVENTS, st.integers(0, 40)), max_size=20)


class Leader:
    """Flow control with one follower, after a history. Each instance has `size` batches."""

    def __init__(self, history: History, size: int = 1) -> None:
        peers, out = Peers(0, CONFIG), EffectBuffer()
        context = Context(CONFIG, peers, quorums_of(CONFIG), DurableState(CONFIG, out, ()), out)
        self.flow = FlowControl(context, Log(), 2, Executor(NullService(), CONFIG.clients))
        self.follower, peers[2].is_disconnected = peers[1], True
        self.size, self.executed, self.view = size, 0, 0
        for event, number in [*history, ("connect", 1)]:
            self.handle(event, number)

    def handle(self, event: str, number: int) -> int:
        """Return for how many batches there is room afterwards."""
        if event == "execute":
            self.executed += number
            self.flow.record_executed(self.executed, self.executed * self.size)
        elif event == "report":
            self.follower.executed = min(self.executed, self.follower.executed + number)
        elif event == "connect":
            self.follower.is_disconnected = number % 2 == 0
        else:
            self.view += 1
        self.flow.read_reports(self.view, 0.0)
        return self.flow.batches_max - self.executed * self.size

    @property
    def lag(self) -> int:
        return self.executed - self.follower.executed


@given(HISTORIES, st.integers(0, BOUND))
def test_a_follower_that_has_caught_up_keeps_no_credit(history: History, lag: int) -> None:
    leader = Leader(history)
    assert leader.handle("report", max(0, leader.lag - lag)) == BOUND - leader.lag


@given(HISTORIES, st.integers(1, 5))
def test_a_follower_beyond_the_bound_earns_one_batch_per_two(history: History, size: int) -> None:
    leader = Leader(history, size)
    assert leader.handle("execute", 100) == 0
    assert leader.handle("report", 2) == size


@given(HISTORIES)
def test_no_credit_survives_an_election(history: History) -> None:
    leader = Leader([*history, ("execute", 100)])
    assert leader.handle("report", 4) == 2
    assert leader.handle("elect", 1) == 0
