import json
from pathlib import Path

import pandas as pd
import pytest
from typer.testing import CliRunner, Result

from actors.protocols.config import AcceptTo
from actors.protocols.registry import PROTOCOLS, Formula, replicated_protocols
from experiments.cli.app import app
from experiments.errors import RunFailed
from experiments.extras.checking import message_counts
from experiments.extras.checking.message_counts import DELAY_S, MessageCount
from experiments.metrics.run_result import RunResult
from experiments.runner.simulated.simulated_backend import simulate


def invoke(*arguments: str) -> Result:
    return CliRunner(env={"COLUMNS": "80"}).invoke(app, ["messages", *arguments])


@pytest.fixture(autouse=True)
def _few_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use longer delays for fewer requests, and simulate in this process, which starts faster."""
    monkeypatch.setitem(message_counts._SETTINGS, "network_delay_ms", 1.0)
    monkeypatch.setattr(message_counts, "run_parallel", lambda configs: [*map(simulate, configs)])


@pytest.fixture
def one_client(monkeypatch: pytest.MonkeyPatch) -> None:
    """Limit the load test of the command to one client."""
    monkeypatch.setattr(message_counts, "CLIENTS", (1,))


CASES = [
    (name, accept_to)
    for name in replicated_protocols()
    for accept_to in PROTOCOLS.find(name).formulas
]


# --- One request at a time ---


@pytest.mark.parametrize("replicas", [3, 5, 9])
@pytest.mark.parametrize(("protocol", "accept_to"), CASES)
def test_the_messages_of_a_request_match_the_formula(
    protocol: str, accept_to: AcceptTo, replicas: int
) -> None:
    row = message_counts.count(protocol, accept_to, replicas)
    assert row.messages == row.formula


@pytest.mark.parametrize(
    ("protocol", "accept_to", "formulas"),
    [
        # For n = 3 and n = 5, computed by hand from the design page.
        ("multipaxos", "leader", [8, 12]),
        ("multipaxos", "all", [14, 32]),
        ("mandator", "leader", [17, 27]),
        ("spaxos", "leader", [23, 47]),
        ("spaxos", "all", [26, 62]),
    ],
)
def test_the_formulas_match_the_literature(
    protocol: str, accept_to: AcceptTo, formulas: list[int]
) -> None:
    assert [PROTOCOLS.find(protocol).formulas[accept_to].value(n) for n in (3, 5)] == formulas


def test_network_messages_exclude_self_deliveries_and_the_leaders_vote() -> None:
    """The numbers of the table in docs/internals/protocols.md#messages-per-request, at n = 5."""
    counts = message_counts.count_all(("multipaxos", "pigpaxos", "mandator", "spaxos"), [5])
    assert [row.network_messages for row in counts] == [22, 10, 10, 31, 23, 46, 38]


@pytest.mark.parametrize("protocol", ["multipaxos", "jpaxos", "spaxos"])
def test_one_request_begins_and_ends_at_its_client(protocol: str) -> None:
    table = message_counts.one_request(protocol)
    first, last = table.iloc[0], table[table["receiver"] == "client_actor-0"]
    assert (first["sent_s"], first["sender"], first["kind"]) == (0.0, "client_actor-0", "Requests")
    assert last["kind"].tolist() == ["Replies"]
    assert table["sent_s"].is_monotonic_increasing


@pytest.mark.parametrize("leader", [0, 1, 2])
@pytest.mark.parametrize("accept_to", ["leader", "all"])
@pytest.mark.parametrize("protocol", ["multipaxos", "spaxos"])
def test_the_number_of_messages_does_not_depend_on_who_leads(
    protocol: str, accept_to: AcceptTo, leader: int
) -> None:
    table = message_counts.one_request(protocol, accept_to, leader=leader)
    network = table[table["received_s"] > table["sent_s"]]
    assert len(network) == message_counts.count(protocol, accept_to, 3).network_messages
    assert set(table.loc[table["kind"] == "Propose", "sender"]) == {f"replica-{leader}"}


def test_messages_have_equal_delays_between_hosts_and_none_within_a_host() -> None:
    table = message_counts.one_request("spaxos")
    took_s = table["received_s"] - table["sent_s"]
    local = table[took_s == 0]
    assert took_s[took_s > 0].tolist() == pytest.approx([DELAY_S] * (len(table) - len(local)))
    assert sorted(local["kind"]) == ["BatchPayload", "BatchReplies", "BatchStatus"]
    assert set(local["sender"]) | set(local["receiver"]) == {"coordinator-0", "replica-0"}


def test_the_leader_proposes_once_a_majority_stores_the_batch() -> None:
    """Of 5 replicas, three must store it: the origin's, the leader and one more."""
    table = message_counts.one_request("spaxos", replicas=5)
    proposed_s = table.loc[table["kind"] == "Propose", "sent_s"].min()
    acks = table[(table["kind"] == "BatchAck") & (table["receiver"] == "replica-1")]
    assert (acks["received_s"] <= proposed_s).sum() >= 2


@pytest.mark.parametrize(("leader", "delays"), [(0, 6), (1, 4)])
def test_s_paxos_takes_two_more_delays_if_the_clients_host_leads(leader: int, delays: int) -> None:
    """With 3 replicas, the copies of the leader and of another origin are a majority."""
    table = message_counts.one_request("spaxos", leader=leader)
    replied_s = table.loc[table["kind"] == "Replies", "received_s"].item()
    assert replied_s == pytest.approx(delays * DELAY_S)


# --- Under load ---


@pytest.mark.long
def test_batching_reduces_messages_and_bytes_per_request(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(message_counts, "CLIENTS", (1, 10))
    table = message_counts.under_load(["multipaxos", "jpaxos", "spaxos"])
    table = table.set_index(["protocol", "clients"])
    alone, crowded = table.xs(1, level="clients"), table.xs(10, level="clients")
    assert alone["messages"].to_dict() == pytest.approx(
        {"multipaxos": 8, "jpaxos": 8, "spaxos": 16}, rel=0.01
    )
    for protocol in ("jpaxos", "spaxos"):
        assert crowded["messages"][protocol] < alone["messages"][protocol] / 3
        assert crowded["host_bytes"][protocol] < alone["host_bytes"][protocol] / 1.7
    assert crowded["messages"]["multipaxos"] > 7  # One request per instance, whatever the load.
    assert crowded["frames"]["multipaxos"] < 5  # Messages that are ready together share a frame.


@pytest.mark.system
def test_the_busiest_host_handles_fewer_bytes_in_s_paxos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(message_counts, "CLIENTS", (1000,))
    table = message_counts.under_load(["jpaxos", "spaxos"]).set_index("protocol")
    assert table["bytes"]["spaxos"] == pytest.approx(table["bytes"]["jpaxos"], rel=0.05)
    assert table["host_bytes"]["spaxos"] < 0.6 * table["host_bytes"]["jpaxos"]


def test_an_unsafe_run_gives_no_numbers(monkeypatch: pytest.MonkeyPatch) -> None:
    unsafe = RunResult.failed("")._replace(outcome="ok", safety="request 5 was executed twice")
    monkeypatch.setattr(message_counts, "run_parallel", lambda configs: [unsafe for _ in configs])
    with pytest.raises(RunFailed, match="multipaxos with 1 clients: request 5 was executed twice"):
        message_counts.under_load(["multipaxos"])


# --- The command ---


@pytest.mark.system
@pytest.mark.usefixtures("one_client")
def test_the_command_writes_a_row_for_each_case(tmp_path: Path) -> None:
    file = tmp_path / "new folder" / "messages.json"
    options = [
        "--protocol",
        "pigpaxos",
        "--protocol",
        "spaxos",
        "--replicas",
        "3",
        "--replicas",
        "5",
        "--replicas",
        "3",
    ]
    result = invoke(*options, "--json", str(file))
    assert result.exit_code == 0
    rows = json.loads(file.read_text())
    assert [tuple(row) for row in rows] == [MessageCount._fields] * 6
    assert [(row["protocol"], row["accept_to"], row["replicas"]) for row in rows] == [
        (protocol, accept_to, n)
        for protocol, accept_to in (("pigpaxos", "leader"), ("spaxos", "all"), ("spaxos", "leader"))
        for n in (3, 5)
    ]
    assert rows[-1] == {
        "protocol": "spaxos",
        "replicas": 5,
        "accept_to": "leader",
        "messages": 47,
        "formula": 47,
        "network_messages": 38,
    }


@pytest.mark.usefixtures("one_client")
def test_four_system_sizes_are_counted_by_default() -> None:
    """Both settings of `accept_to` have a row for each, and there is one row under load."""
    lines = invoke("--protocol", "spaxos").stdout.splitlines()
    assert sum(line.startswith("spaxos ") for line in lines) == 2 * 4 + 1
    assert any(line.split()[-4:] == ["182", "182", "154", "ok"] for line in lines)


@pytest.mark.long
@pytest.mark.usefixtures("one_client")
def test_a_count_that_differs_from_its_formula_fails_the_command(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    wrong = Formula("2n² + 2n + 1", lambda n: 25)
    monkeypatch.setitem(PROTOCOLS.find("spaxos").formulas, "all", wrong)
    result = invoke("--replicas", "3")
    assert result.exit_code == 1
    assert result.stdout.count("differs") == 1


@pytest.mark.parametrize("replicas", [-3, 0, 1, 4, 203])
def test_an_invalid_number_of_replicas_is_reported_in_one_line(replicas: int) -> None:
    result = invoke("--replicas", "3", "--replicas", str(replicas))
    line = f"paxoscope: --replicas {replicas}: must be odd, from 3 to 201\n"
    assert (result.stderr, result.stdout, result.exit_code) == (line, "", 2)


def test_both_tables_fit_a_terminal_of_80_columns(monkeypatch: pytest.MonkeyPatch) -> None:
    numbers = dict.fromkeys(("messages", "frames", "bytes", "host_messages", "host_bytes"), 226.4)
    point = {"protocol": "multipaxos", "clients": 8000}
    loaded = pd.DataFrame([{**point, "throughput_rps": 430_248.0, **numbers}])
    monkeypatch.setattr(message_counts, "under_load", lambda _: loaded)
    lines = invoke("--replicas", "9").stdout.splitlines()
    (row,) = [line for line in lines if "8,000" in line]
    assert row.split() == ["multipaxos", "8,000", "430,248", *["226"] * 5]
