"""Count the messages of a request in virtual time, and compare them with the textbook formulas.

The formulas count deliveries in a system where a broadcast includes its sender, and where a
coordinator and the replica of its host are one process. Here no message goes to its own sender, and
the leader's vote is part of its proposal. So the two are compared by this rule:

    messages = messages over the network, between hosts or between hosts and clients,
             + 1 for each broadcast, for the delivery to its sender,
             + n for each proposal with `accept_to = "all"`, 1 with "leader": the vote it carries

Messages between a coordinator and the replica of its host are not counted. `accept_to` says who
gets the votes.

`count_all` counts a single request in an idle system. `under_load` measures the average cost per
request with many clients, where batching shares messages among requests.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple, get_args

import msgspec
import pandas as pd

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import AcceptTo, WorkloadConfig
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from actors.protocols.types import NodeId, ReplicaId, is_host_local
from actors.simulation.network import Network
from actors.simulation.run import describe_failure
from actors.simulation.system import System
from actors.simulation.trace import Event
from experiments.errors import RunFailed
from experiments.extras.checking.case_options import check_protocols, check_replicas
from experiments.metrics.measurement_window import in_window
from experiments.metrics.run_result import RunResult
from experiments.runner.simulated.simulated_backend import run_parallel
from experiments.storage.atomic_files import make_folder, replace_file
from experiments.storage.table_files import arrow, encode
from experiments.suite.run_config import RunConfig

REPLICAS = (3, 5, 7, 9)
REPLICAS_MAX = 201

DELAY_S = 0.001
"""Delay of every message between hosts; messages within a host take no time."""

ROUND_S = 1.0
"""Length of a round, which is one request and all that it causes."""

ROUNDS = 3
"""The rounds that precede the counted one, so that the system has settled."""

_NO_HEARTBEATS = {"heartbeat_interval_ms": 60_000.0, "suspect_timeout_ms": 600_000.0}
"""Intervals that are longer than any run here, so that no heartbeat is counted."""


PROFILE = "ethernet-100mbit"
CLIENTS = (1, 10, 100, 1000, 8000)
"""The client counts at which `under_load` measures, on hosts with `PROFILE`."""


class MessageCount(NamedTuple):
    """The messages of one request: a row of the table."""

    protocol: str
    replicas: int
    accept_to: AcceptTo
    messages: int
    """Counted by the rule at the head of this module."""
    formula: int | None
    """The result of the formula, if the protocol has one."""
    network_messages: int
    """The messages that crossed the network."""

    @property
    def formula_text(self) -> str:
        """The formula as it is printed, or "none"."""
        formula = PROTOCOLS.find(self.protocol).formulas.get(self.accept_to)
        return formula.text if formula else "none"


# --- One request at a time ----------------------------------------------------------------------


def count_all(protocols: Sequence[str], replicas: Sequence[int]) -> list[MessageCount]:
    """Count the messages of each protocol at each replica count.

    A protocol is counted with each `accept_to` that it has a formula for, or else with all.
    Raise InputError for invalid input, and RunFailed if a protocol fails.
    """
    check_protocols(protocols)
    check_replicas(replicas, REPLICAS_MAX)
    try:
        return [
            count(protocol, accept_to, number)
            for protocol in protocols
            for accept_to in PROTOCOLS.find(protocol).formulas or get_args(AcceptTo)
            for number in dict.fromkeys(replicas)
        ]
    except Exception as error:  # A user's protocol may raise anything.
        raise RunFailed(describe_failure(error)) from error


def count(protocol: str, accept_to: AcceptTo, replicas: int) -> MessageCount:
    """Count the messages of a request in a system that is otherwise idle."""
    table = one_request(protocol, accept_to, replicas=replicas)
    network = table[table["received_s"] > table["sent_s"]]  # Within a host, there is no delay.
    # A broadcast is one kind of message that a sender sends to all n - 1 others at the same time.
    copies = network.groupby(["sent_s", "sender", "kind"], as_index=False).size()
    broadcasts = copies.loc[copies["size"] == replicas - 1, "kind"]
    proposals = int(broadcasts.isin(["Propose", "AppendEntries", "Suggest"]).sum())
    votes = proposals * (replicas if accept_to == "all" else 1)
    formula = PROTOCOLS.find(protocol).formulas.get(accept_to)
    return MessageCount(
        protocol,
        replicas,
        accept_to,
        messages=len(network) + len(broadcasts) + votes,
        formula=formula.value(replicas) if formula else None,
        network_messages=len(network),
    )


def one_request(
    protocol: str, accept_to: AcceptTo = "all", *, replicas: int = 3, leader: ReplicaId = 1
) -> pd.DataFrame:
    """Return the messages that one request causes, in the order of sending.

    Columns: sent_s and received_s, in seconds since the client sent its request; sender and
    receiver, such as "replica-0"; kind, the name of the message. Messages between hosts take
    `DELAY_S`. The client sends to the leader, or to host 0 if clients use the nearest one.
    """
    point = {"protocol": protocol, "accept_to": accept_to, "replicas": replicas, "clients": 1}
    config = msgspec.convert(point | _NO_HEARTBEATS, WorkloadConfig)
    events: list[Event] = []
    system = System(config, Network(delay_min_s=DELAY_S, delay_max_s=DELAY_S), events.append)
    if system.has_leader and leader != system.leader:
        system.suspect(leader)  # This makes that replica campaign, and become the leader.
    client_actor = NodeId("client_actor", 0)
    for _ in range(ROUNDS):
        # The client is paused until all other messages have arrived, so rounds do not overlap.
        system.pause(client_actor)
        system.world.run(ROUND_S)
        system.resume(client_actor)
        system.world.run(0)  # The client takes its reply and sends its next request.
    for clients in system.clients:
        clients.stop()
    system.world.run(ROUND_S)
    assert system.verdict() == "ok", system.verdict()
    rows = [_delivery_row(event) for event in events if event.verb == "receive"]
    table = pd.DataFrame(rows, columns=["sent_s", "received_s", "sender", "receiver", "kind"])
    return table[table["sent_s"] >= 0].sort_values("sent_s", kind="stable", ignore_index=True)


def _delivery_row(event: Event) -> tuple[float, float, str, str, str]:
    """Return the `one_request` row for a delivery. Earlier rounds have send times below 0."""
    assert event.sender is not None
    assert event.address is not None
    received_s = event.time_s - ROUNDS * ROUND_S
    delay_s = 0.0 if is_host_local(event.sender, event.address) else DELAY_S
    # Round to the nanosecond, because sums of delays are not exact.
    sent_s, received_s = round(received_s - delay_s, 9), round(received_s, 9)
    return sent_s, received_s, str(event.sender), str(event.address), type(event.subject).__name__


def write(folder: Path) -> None:
    """Write `counts.parquet`: a row for each `MessageCount`, with the formula as `formula_text`."""
    make_folder(folder)
    rows = [row for row in count_all(replicated_protocols(), REPLICAS) if row.formula is not None]
    counts = pd.DataFrame(rows).assign(formula_text=[row.formula_text for row in rows])
    replace_file(folder / "counts.parquet", encode(arrow(counts)))


# --- Under load ---------------------------------------------------------------------------------

_SETTINGS = {
    **_NO_HEARTBEATS,
    **PROFILES[PROFILE],
    "profile": PROFILE,
    "replicas": 3,
    "window": 4,
    "dissemination_window": 4,
    "requests_per_frame_max": 128,
    "client_groups": 1,
    "warmup_s": 0.1,
    "cooldown_s": 0.1,
}


def under_load(protocols: Sequence[str]) -> pd.DataFrame:
    """Return the cost per request for each protocol and client count, with 3 replicas.

    Columns: protocol, clients, throughput_rps; then, per answered request, the
    messages, frames and bytes that hosts and clients send over the network, and the messages and
    bytes that the busiest host sends and receives. Raises RunFailed.
    """
    configs = [
        _config_under_load(protocol, clients) for clients in CLIENTS for protocol in protocols
    ]
    return pd.DataFrame(map(_cost_per_request, configs, run_parallel(configs), strict=True))


def _config_under_load(protocol: str, clients: int) -> RunConfig:
    # Long enough that the open requests at its start and end do not matter.
    duration_s = max(0.2, clients / 8000)
    point = {"protocol": protocol, "clients": clients, "duration_s": duration_s}
    return msgspec.convert(_SETTINGS | point, RunConfig)


def _cost_per_request(config: RunConfig, run: RunResult) -> dict[str, str | float]:
    if run.safety != "ok":
        raise RunFailed(f"{config.protocol} with {config.clients} clients: {run.safety}")
    window = config.warmup_s, config.duration_s
    completed = float(in_window(run.tables["timeline"], *window)["completed"].sum())
    counters = in_window(run.tables["counters"], *window)
    by_host = counters.groupby("host").sum(numeric_only=True) / completed
    # There is a column for each type of message, after the dot.
    sent = by_host.filter(like="network_messages_out.").sum(axis="columns")
    received = by_host.filter(like="network_messages_in.").sum(axis="columns")
    network_bytes = by_host["network_bytes_out"] + by_host["network_bytes_in"]
    is_host = by_host.index >= 0  # Clients are host -1.
    return {
        "protocol": config.protocol,
        "clients": config.clients,
        "throughput_rps": completed / config.duration_s,
        "messages": sent.sum(),
        "frames": by_host["network_frames_out"].sum(),
        "bytes": by_host["network_bytes_out"].sum(),
        "host_messages": (sent + received)[is_host].max(),
        "host_bytes": network_bytes[is_host].max(),
    }
