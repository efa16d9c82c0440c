import msgspec
import pytest

from actors.host_limits.overheads import (
    SEGMENT_BYTES,
    carried_requests,
    client_bytes,
    cost_between_hosts,
)
from actors.protocols.config import HostLimits
from actors.protocols.messages import Accept, Propose
from actors.protocols.registry import replicated_protocols
from actors.protocols.spaxos.batch_ids import encode_ids
from actors.protocols.types import BatchId
from actors.transport.codec import encode
from experiments.model.capacity import capacity, usage_per_host
from tests.actors.protocols.manual_network import columns
from tests.support.limited_node import PEER, Rig
from tests.support.simulated import measure, point

HEADERS = HostLimits(packet_header_bytes=66)
TWO_REQUESTS = Propose(0, 1, columns((0, 1, b"a"), (1, 1, b"bc")).encode(), 0)
OF_A_SYSTEM = {
    "overhead_bytes_per_message": 30,
    "overhead_bytes_per_client_request": 70,
    "overhead_bytes_per_reply": 90,
    "overhead_bytes_per_replicated_request": 110,
    "ack_bytes_per_replicated_request": 50,
    "cpu_us_per_replicated_request": 10,
}


@pytest.mark.parametrize(("size", "packets"), [(1, 1), (SEGMENT_BYTES, 1), (SEGMENT_BYTES + 1, 2)])
def test_every_packet_has_headers(size: int, packets: int) -> None:
    assert cost_between_hosts(HEADERS, size, 1, 0).size == size + 66 * packets


def test_a_request_has_a_packet_of_its_own_only_if_it_travels_alone() -> None:
    assert client_bytes(HEADERS, 200, 10, 1, is_reply=False) == 200 + 10 * 66
    assert client_bytes(HEADERS, 200, 10, 0, is_reply=False) == pytest.approx(200 * 1514 / 1448)


def test_only_batches_count_as_requests() -> None:
    assert carried_requests(TWO_REQUESTS) == 2
    assert carried_requests(msgspec.msgpack.decode(encode(TWO_REQUESTS))) == 2
    assert carried_requests(Accept(0, 1)) == 0
    assert carried_requests(Propose(0, 1, encode_ids([BatchId(1, 7), BatchId(2, 9)]), 0)) == 0


def test_a_host_on_ray_pays_for_each_request_that_it_sends_or_receives() -> None:
    rig = Rig(cpu_us_per_replicated_request=10.0, ack_bytes_per_replicated_request=50.0)
    rig.limited.send(PEER, [encode(TWO_REQUESTS)], False)
    assert rig.limited.counts()["modelled_bytes_in"] == 2 * 50
    rig.receive(PEER, TWO_REQUESTS)
    assert rig.cpu_us() == pytest.approx(4 * 10)


@pytest.mark.system
@pytest.mark.parametrize("protocol", sorted({*replicated_protocols()} - {"multipaxos"}))
@pytest.mark.sampled(every=5, first=4)
def test_the_simulator_charges_what_the_capacity_counts(protocol: str) -> None:
    """A protocol whose requests were not found in its messages would use too little CPU."""
    sizes = {"batch_bytes_max": 4096, "dissemination_batch_bytes_max": 4096, "request_bytes": 200}
    settings = {"protocol": protocol, "profile": "tcp-10mbit", **sizes, **OF_A_SYSTEM}
    measured = measure(**settings, clients=300, warmup_s=0.5, duration_s=1)
    leader, follower = usage_per_host(point(**settings).workload_config()).values()
    assert measured["cpu_us_per_request"] == pytest.approx(2 * 2 * 10, rel=0.1)
    first, other = (measured[f"network_mbit_s_out_{k}"] for k in ("leader_host", "other_hosts"))
    sent = (other if protocol == "mencius" else first) + 2 * other  # Mencius has no leader.
    expected = leader.bytes_out + 2 * follower.bytes_out
    assert sent * 1e6 / 8 / measured["throughput_rps"] == pytest.approx(expected, rel=0.12)


def test_headers_take_4_percent_of_a_link_with_full_packets() -> None:
    bare, real = (capacity(point(profile=name)) for name in ("ethernet-10mbit", "tcp-10mbit"))
    assert real.throughput_rps / bare.throughput_rps == pytest.approx(1448 / 1514, rel=0.002)
