"""A protocol declares its path once, and the search, the advice and the estimates follow it."""

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from experiments.extras.advice import cases, need, phrases
from experiments.extras.advice.answer import of_designs_alone
from experiments.extras.advice.question import Question
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.path import request_path
from experiments.runner.search.peak_search import PeakPlan
from experiments.storage.history import History
from experiments.suite import parse
from tests.properties.drawn import row
from tests.support.own_protocols import load
from tests.support.simulated import measure, point

ASKS_FIRST = '''
from actors.protocols.jpaxos.replica import cost
from paxoscope.protocol import JPaxosReplica, Message, Protocol


class Ask(Message, frozen=True, tag=90):
    instance: int


class Ready(Message, frozen=True, tag=91):
    instance: int


class Replica(JPaxosReplica):
    """The leader proposes only after a follower has said that it is ready."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.waiting = {}

    def replicate(self, proposal):
        self.waiting[proposal.instance] = proposal
        self.out.broadcast(self.others, Ask(proposal.instance))

    def on_message(self, sender, message, now):
        if isinstance(message, Ask):
            self.out.send(sender, Ready(message.instance))
        elif not isinstance(message, Ready):
            super().on_message(sender, message, now)
        elif proposal := self.waiting.pop(message.instance, None):
            self.out.broadcast(self.others, proposal)


PROTOCOL = Protocol(
    "asks_first", "a test", Replica, messages=(Ask, Ready), cost=cost, is_advised=True,
    round_trips=2,
)
'''

DELAY_MS = 50
FAR = {"profile": "ethernet-10mbit", "network_delay_ms": DELAY_MS, "request_bytes": 1000}


@pytest.fixture
def asks_first(monkeypatch: pytest.MonkeyPatch) -> str:
    """Add a built-in protocol with one more round trip than JPaxos, and return its name."""
    protocol = load(monkeypatch, "asks_first", ASKS_FIRST)
    built_in = PROTOCOLS.built_in() | {protocol.name: protocol}
    monkeypatch.setattr(PROTOCOLS, "built_in", lambda: built_in)
    return protocol.name


@pytest.mark.parametrize("protocol", PROTOCOLS.built_in())
def test_a_lone_request_takes_the_round_trips_that_its_protocol_declares(protocol: str) -> None:
    """A decision may take one more delay to reach the host that replies, or a proxy saves one."""
    replicas = 5 if PROTOCOLS.find(protocol).is_replicated else 1
    settings = {"protocol": protocol, "replicas": replicas, "network_delay_ms": 5, "clients": 1}
    latency_ms = measure(**settings, warmup_s=0.1, duration_s=0.2)["latency_ms_p50"]
    declared = request_path(point(**settings)).total.round_trips
    assert latency_ms / 10 == pytest.approx(declared, abs=0.55)


@pytest.mark.system
def test_the_first_trial_of_a_protocol_with_one_more_round_trip_is_its_peak(
    asks_first: str,
) -> None:
    base = FAR | {"backend": "simulation"}
    axes = {"protocol": ["jpaxos", asks_first]}
    suite = parse({"name": "far", "peak": True, "base": base, "axes": axes})
    usual, search = PeakPlan(suite, History()).searches
    trial = search.next.config
    assert trial.window > usual.next.config.window
    found = row(trial)
    search.add(found)
    assert search.next is None
    assert found["throughput_rps"] == pytest.approx(10e6 / 8 / 1008 / 2, rel=0.05)


@pytest.mark.system
def test_the_advice_knows_the_latency_of_a_protocol_with_one_more_round_trip(
    asks_first: str,
) -> None:
    """The need lies between two round trips and three."""
    hosts = {"link_mbit_s": 100, "delay_ms": DELAY_MS, "crashes": 0}
    question = Question.of(hosts | {"load_rps": 1000, "p99_ms": 5 * DELAY_MS}, {})
    advice = of_designs_alone(question)
    baseline, *others = advice.designs
    (design,) = (design for design in others if design.name == asks_first)
    assert design.healthy.least_ms == pytest.approx(6 * DELAY_MS)
    assert need.verdict(question, baseline).meets_need
    assert need.verdict(question, design) is need.NeedVerdict.TOO_SLOW
    assert advice.table.set_index("design")["verdict"][asks_first] == "too slow"
    assert PROTOCOLS.find(asks_first).description in phrases.explain(design)

    under_load = row(question.config(cases.load_case(question, design, design.healthy, 1000)))
    assert under_load["latency_ms_p99"] == pytest.approx(design.healthy.least_ms, rel=0.1)


def test_the_estimate_knows_the_throughput_of_a_protocol_with_one_more_round_trip(
    asks_first: str,
) -> None:
    expected = expected_load(point(**FAR, protocol=asks_first, clients=3))
    assert expected.rate_rps == pytest.approx(3 / (6 * DELAY_MS / 1e3))


def test_a_protocol_that_declares_nothing_has_the_path_of_jpaxos(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    load(monkeypatch, "asks_first", ASKS_FIRST.replace("round_trips=2,", ""))
    own, jpaxos = (WorkloadConfig(protocol=name) for name in ("asks_first", "jpaxos"))
    assert request_path(own) == request_path(jpaxos)


@pytest.mark.parametrize("value", ["-1", "1.5", "'two'"])
def test_a_wrong_number_of_round_trips_is_refused(
    monkeypatch: pytest.MonkeyPatch, value: str
) -> None:
    with pytest.raises(ValueError, match="round_trips"):
        load(monkeypatch, "asks_first", ASKS_FIRST.replace("round_trips=2", f"round_trips={value}"))
