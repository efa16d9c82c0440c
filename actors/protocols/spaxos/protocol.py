"""The declaration of S-Paxos: its nodes, and the cost model from which its capacity is computed.

`NUMBER` stands for any instance or sequence in the messages of the cost model, because only the
size of a message matters.
"""

from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Decide
from actors.protocols.presentation import Paper
from actors.protocols.registry import LEADER, NUMBER, Formula, Protocol, Round, order
from actors.protocols.spaxos.batch_ids import ID_BYTES, encode_ids
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.messages import MESSAGES, BatchAck, BatchPayload
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import BatchId, ReplicaId


def cost(round_: Round, config: WorkloadConfig) -> None:
    """Fill the windows of all hosts with batches, and order these.

    An acknowledgement names the last batch up to which a replica stores all, so one may do for all
    batches of a window. They are ordered in as few instances as their ids fit.
    """
    for host in range(config.replicas):
        disseminate(round_, config, host)
        round_.send(host, BatchAck([NUMBER] * config.replicas, []))
    order_ids(round_, config, config.dissemination_window)


def disseminate(round_: Round, config: WorkloadConfig, host: ReplicaId) -> None:
    """Fill the window of a host with batches, send these to all replicas and execute them."""
    batch = round_.batch(config.dissemination_batch_bytes_max)
    for _ in range(config.dissemination_window):
        round_.serve(host, batch)
        round_.send(host, BatchPayload(host, NUMBER, batch))
        round_.execute(batch)


def order_ids(round_: Round, config: WorkloadConfig, per_host: int) -> None:
    """Order `per_host` ids of each host, and announce the decisions."""
    ids = [BatchId(host, NUMBER) for host in range(config.replicas)] * per_host
    ids_per_instance = max(1, config.batch_bytes_max // ID_BYTES)
    for first in range(0, len(ids), ids_per_instance):
        order(round_, config, encode_ids(ids[first : first + ids_per_instance]))
        if config.accept_to == "leader":
            round_.send(LEADER, Decide(0, NUMBER))


PROTOCOL = Protocol(
    "spaxos",
    "S-Paxos: every host talks to clients and disseminates, the leader orders ids",
    SPaxosReplica,
    SPaxosCoordinator,
    messages=MESSAGES,
    reads_from=("log", "any_replica"),
    cost=cost,
    formulas={
        "all": Formula("2n² + 2n + 2", lambda n: 2 * n**2 + 2 * n + 2),
        "leader": Formula("n² + 4n + 2", lambda n: n**2 + 4 * n + 2),
    },
    clients="nearest",
    specification="paxos",
    disseminates=True,
    label="S-Paxos",
    colour="#D55E00",
    paper=Paper(
        "S-Paxos: Offloading the Leader for High Throughput State Machine Replication",
        ("Biely, Martin", "Milosevic, Zarko", "Santos, Nuno", "Schiper, André"),
        2012,
        conference="2012 IEEE 31st Symposium on Reliable Distributed Systems",
        pages="111-120",
        doi="10.1109/SRDS.2012.66",
    ),
    offloading="shared dissemination",
    baseline="jpaxos",
    rank=2,
    comparisons=(("jpaxos", "spaxos"),),
    ignores=("batch_delay_ms",),
)
