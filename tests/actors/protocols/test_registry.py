"""The registry creates the nodes of each protocol."""

import pytest

from actors.checker.scenarios import Case, run_case
from actors.checker.specifications import MONITORS
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import SHARED_MESSAGES, InGroup
from actors.protocols.quorums import Grid
from actors.protocols.registry import PROTOCOLS
from actors.protocols.status import log_of
from actors.simulation.system import System
from actors.transport.codec import FrameDecoder, encode
from experiments.errors import InputError
from experiments.extras.checking.case_options import check_protocols
from tests.actors.protocols.manual_network import Echo
from tests.support.completion import run_until
from tests.support.own_protocols import load


@pytest.mark.parametrize("name", PROTOCOLS.built_in())
def test_each_protocol_creates_the_nodes_that_serve_clients(name: str) -> None:
    protocol = PROTOCOLS.find(name)
    assert protocol.name == name
    assert protocol.replica(0, WorkloadConfig(replicas=1), Echo(), ()).executor.batches == 0
    assert (protocol.client_facing_role == "coordinator") == (protocol.coordinator is not None)
    if protocol.coordinator:
        assert protocol.coordinator(0, WorkloadConfig(), ()).counts()


def test_a_protocol_can_come_from_a_text(monkeypatch: pytest.MonkeyPatch) -> None:
    """A browser has no files."""
    monkeypatch.setattr(PROTOCOLS, "_loaded", {})
    text = "from actors.protocols.jpaxos.unreplicated import PROTOCOL"
    assert PROTOCOLS.load("typed", text) is PROTOCOLS.find("typed") is PROTOCOLS.known()["typed"]
    with pytest.raises(TypeError, match="it must define PROTOCOL"):
        PROTOCOLS.load("empty", "")


# --- What a protocol declares -------------------------------------------------------------------


def own(replica: str, fields: str = "") -> str:
    """Return the file of a protocol with a replica that Paxoscope has."""
    return (
        "from actors.protocols.raft.replica import RaftReplica\n"
        "from paxoscope.protocol import *\n"
        f'PROTOCOL = Protocol("own", "a test", {replica}, {fields})\n'
    )


@pytest.mark.parametrize("name", PROTOCOLS.built_in())
def test_a_built_in_protocol_leaves_nothing_to_the_defaults(name: str) -> None:
    protocol = PROTOCOLS.find(name)
    assert protocol.clients is not None
    assert protocol.specification in MONITORS
    assert protocol.orders_ids == bool(protocol.disseminates)


@pytest.mark.parametrize(
    ("replica", "specification", "orders_ids"),
    [
        ("FixedLeaderReplica", "none", False),
        ("JPaxosReplica", "paxos", False),
        ("SPaxosReplica", "paxos", True),
        ("RaftReplica", "raft", False),
        ("lambda *arguments: RaftReplica(*arguments)", "raft", False),
    ],
)
def test_a_protocol_that_declares_nothing_is_checked_like_the_one_that_it_extends(
    monkeypatch: pytest.MonkeyPatch, replica: str, specification: str, orders_ids: bool
) -> None:
    protocol = load(monkeypatch, "own", own(replica))
    node = protocol.replica(0, WorkloadConfig(protocol="own"), Echo(), ())
    assert (protocol.specification_of(node), protocol.orders_ids) == (specification, orders_ids)
    assert protocol._replace(specification="none").specification_of(node) == "none"


@pytest.mark.parametrize(
    "replica", ["BasicReplica", "JPaxosReplica", "SPaxosReplica", "RaftReplica"]
)
def test_replicas_use_the_declared_quorums(monkeypatch: pytest.MonkeyPatch, replica: str) -> None:
    protocol = load(monkeypatch, "own", own(replica, "quorums=Grid"))
    node = protocol.replica(0, WorkloadConfig(protocol="own", replicas=9), Echo(), ())
    assert isinstance(vars(log_of(node) or node)["quorums"], Grid)


def test_a_declared_grid_decides_without_a_majority(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, "own", own("JPaxosReplica", "quorums=Grid"))
    system = System(WorkloadConfig(protocol="own", replicas=9, clients=1, client_actors=1))
    system.crash(1, 2, 4, 5, 7, 8)  # All but the leader's column.
    assert run_until(system, 3, 0.1)


@pytest.mark.parametrize("field", ['clients="all"', "crash_models=()", 'crash_models="full"'])
def test_a_wrong_declaration_is_refused_by_its_name(
    monkeypatch: pytest.MonkeyPatch, field: str
) -> None:
    with pytest.raises(ValueError, match=f"^{field.partition('=')[0]} = .* must be"):
        load(monkeypatch, "own", own("BasicReplica", field))


def test_the_rules_of_paxos_need_a_replicated_log(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, "own", own("BasicReplica", "specification='paxos'"))
    (reported,) = run_case(Case(1, "own", 3, "none")).problems
    assert "no replicated log" in reported


def test_an_unknown_specification_is_refused_before_any_case(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    load(monkeypatch, "own", own("BasicReplica", "specification='zab'"))
    with pytest.raises(InputError, match=r"zab.*paxos"):
        check_protocols(["own"])


def test_groups_take_no_tag_from_a_protocol(monkeypatch: pytest.MonkeyPatch) -> None:
    free = {*range(128)} - {kind.__struct_config__.tag for kind in SHARED_MESSAGES}
    kinds = f"tuple(type(Message)(f'Own{{tag}}', (Message,), {{}}, tag=tag) for tag in {free})"
    protocol = load(monkeypatch, "own", own("BasicReplica", f"messages={kinds}"))
    decoder = FrameDecoder(protocol.messages)
    for message in [each for kind in protocol.messages for each in (kind(), InGroup(1, kind()))]:
        assert decoder.decode(b"\x91" + encode(message))[0] == [message]
