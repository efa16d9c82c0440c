"""The computed capacity, compared with results by hand and with simulated runs."""

from functools import cache

import msgspec
import pytest

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import AcceptTo, WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.runtime.metrics import BIN_S, RunMetrics
from actors.simulation.run import simulate_run
from experiments.model.capacity import Capacity, UsagePerRequest, capacity, usage_per_host
from experiments.schema.bottleneck import Bottleneck, Cause, Place

# Sizes of the messages for a request of 20 bytes. A frame header takes 5 bytes, a tagged array 2,
# a number 5, a boolean 1, and the header of the columns 2. The columns take 8 + 8 + the request or
# the reply.
REQUEST = 5 + 2 + 2 + 36 + 1
REPLY = 5 + 2 + 2 + 24
PROPOSE = 5 + 3 + 5 + 2 + 36 + 5
ACCEPT = 5 + 3 + 5

UNBATCHED = {"protocol": "multipaxos", "requests_per_frame_max": 1}


# --- By hand --------------------------------------------------------------------------------------


@pytest.mark.parametrize("protocol", PROTOCOLS.built_in())
def test_a_single_host_only_receives_requests_and_sends_replies(protocol: str) -> None:
    config = WorkloadConfig(
        protocol=protocol, replicas=1, requests_per_frame_max=1, cpu_us_per_client_request=3.0
    )
    assert usage_per_host(config) == {
        Place.LEADER: UsagePerRequest(REPLY, REQUEST, pytest.approx(3e-6))
    }


def test_paxos_without_batches_needs_one_round_per_request() -> None:
    config = WorkloadConfig(
        **UNBATCHED,
        cpu_us_per_client_request=10.0,
        cpu_us_per_executed_request=1.0,
        cpu_us_per_message=5.0,
        cpu_ns_per_byte=100.0,
    )
    leader_bytes = REPLY + 2 * PROPOSE, REQUEST + 2 * ACCEPT
    follower_bytes = 2 * ACCEPT, PROPOSE + ACCEPT
    assert usage_per_host(config) == {
        Place.LEADER: UsagePerRequest(
            *leader_bytes, pytest.approx(31e-6 + 1e-7 * sum(leader_bytes)), execution_s=1e-6
        ),
        Place.FOLLOWER: UsagePerRequest(
            *follower_bytes, pytest.approx(21e-6 + 1e-7 * sum(follower_bytes)), execution_s=1e-6
        ),
    }


def test_followers_exchange_no_votes_if_only_the_leader_counts_them() -> None:
    used = usage_per_host(WorkloadConfig(**UNBATCHED, accept_to="leader"))
    assert (used[Place.FOLLOWER].bytes_out, used[Place.FOLLOWER].bytes_in) == (ACCEPT, PROPOSE)


@pytest.mark.parametrize("window", [1, 4])
@pytest.mark.parametrize(
    ("accept_to", "leader_ordering", "follower_ordering"),
    [("all", 2 + 2, 1 + 2 + 1), ("leader", 2 + 2 + 2, 1 + 1 + 1)],  # The leader sends Decide.
)
def test_s_paxos_hosts_send_their_batches_and_acknowledge_all_together(
    window: int, accept_to: AcceptTo, leader_ordering: int, follower_ordering: int
) -> None:
    """A batch is one request. A message costs 1 us at its sender and 1 us at its receiver."""
    config = WorkloadConfig(
        protocol="spaxos",
        dissemination_batch_bytes_max=1,
        dissemination_window=window,
        accept_to=accept_to,
        cpu_us_per_message=1.0,
    )
    payloads, acks = window * (2 + 2), 2 + 2
    used, requests = usage_per_host(config), 3 * window
    leader_us, follower_us = payloads + acks + leader_ordering, payloads + acks + follower_ordering
    assert used[Place.LEADER].cpu_s * requests == pytest.approx(leader_us * 1e-6)
    assert used[Place.FOLLOWER].cpu_s * requests == pytest.approx(follower_us * 1e-6)


def test_an_instance_orders_as_many_ids_as_fit_a_value() -> None:
    config = WorkloadConfig(
        protocol="spaxos",
        dissemination_batch_bytes_max=1,
        dissemination_window=4,
        batch_bytes_max=1,
    )
    few, many = (
        usage_per_host(config),
        usage_per_host(msgspec.structs.replace(config, batch_bytes_max=1000)),
    )
    assert few[Place.LEADER].bytes_out > many[Place.LEADER].bytes_out


def test_the_busiest_resource_of_the_busiest_host_is_the_bottleneck() -> None:
    network = {**UNBATCHED, "egress_mbit_s": 8.0, "ingress_mbit_s": 8.0}
    assert capacity(WorkloadConfig(**network)) == Capacity(
        pytest.approx(1e6 / (REPLY + 2 * PROPOSE)), Bottleneck(Cause.UPLINK, Place.LEADER)
    )
    slow_in = WorkloadConfig(**{**network, "ingress_mbit_s": 0.8})
    busiest_rps = pytest.approx(1e5 / (REQUEST + 2 * ACCEPT))
    # A follower receives a little less.
    assert capacity(slow_in) == Capacity(busiest_rps, Bottleneck(Cause.DOWNLINK, Place.EVERY_HOST))


def test_capacity_grows_with_the_number_of_cores() -> None:
    config = WorkloadConfig(
        **UNBATCHED, replicas=1, cpu_us_per_client_request=10.0, modelled_cores=2
    )
    assert capacity(config) == Capacity(
        pytest.approx(200_000.0), Bottleneck(Cause.CPU, Place.LEADER)
    )


def test_without_replication_only_client_requests_take_cpu() -> None:
    config = WorkloadConfig(
        protocol="unreplicated",
        replicas=1,
        cpu_us_per_client_request=7.0,
        cpu_us_per_executed_request=3.0,
        cpu_us_per_message=1e6,
    )
    assert usage_per_host(config).keys() == {Place.LEADER}
    assert capacity(config) == Capacity(
        pytest.approx(100_000.0), Bottleneck(Cause.CPU, Place.LEADER)
    )


@pytest.mark.parametrize("protocol", PROTOCOLS.built_in())
def test_the_capacity_of_hosts_without_limits_is_infinite(protocol: str) -> None:
    assert capacity(WorkloadConfig(protocol=protocol)).throughput_rps == float("inf")


@pytest.mark.parametrize(
    ("protocol", "replicas", "expected"),
    [
        ("jpaxos", 3, Capacity(173_200, Bottleneck(Cause.UPLINK, Place.LEADER))),
        ("jpaxos", 5, Capacity(97_500, Bottleneck(Cause.UPLINK, Place.LEADER))),
        ("spaxos", 3, Capacity(445_400, Bottleneck(Cause.DOWNLINK, Place.EVERY_HOST))),
        ("spaxos", 5, Capacity(445_600, Bottleneck(Cause.DOWNLINK, Place.EVERY_HOST))),
    ],
)
def test_the_capacity_on_ethernet(protocol: str, replicas: int, expected: Capacity) -> None:
    """By a rough count, 28-byte requests pass the leader n - 1 times: about 170,000 and 430,000."""
    config = WorkloadConfig(
        protocol=protocol,
        replicas=replicas,
        requests_per_frame_max=128,
        **PROFILES["ethernet-100mbit"],
    )
    assert capacity(config) == expected._replace(
        throughput_rps=pytest.approx(expected.throughput_rps, rel=0.001)
    )


# --- Against the simulator ------------------------------------------------------------------------

LOAD_S = 1.3
WINDOW = slice(3, 13)
"""Bins in which all clients run."""
WINDOW_S = 1.0

SATURATED = {
    "requests_per_frame_max": 128,
    "window": 4,
    "dissemination_window": 4,
    "clients": 20_000,  # If CPU-bound, a batch is one piece: 1/32 of the clients.
}
CASES = [
    *(("ethernet-100mbit", protocol, 3) for protocol in ("jpaxos", "spaxos")),
    *(("srds12", protocol, 5) for protocol in ("jpaxos", "spaxos", "pigpaxos", "mandator")),
]


def config(profile: str, protocol: str, replicas: int, **settings: object) -> WorkloadConfig:
    return WorkloadConfig(protocol=protocol, replicas=replicas, **PROFILES[profile], **settings)


@cache
def saturated(profile: str, protocol: str, replicas: int) -> RunMetrics:
    return simulate_run(config(profile, protocol, replicas, **SATURATED), LOAD_S)


def completed(measurements: RunMetrics, window: slice = WINDOW) -> float:
    """Return how many requests were completed in the window."""
    return float(sum(table.completed[window].sum() for table in measurements.latencies.values()))


def count(measurements: RunMetrics, host: int, name: str) -> float:
    """Return the growth of a counter in the window, summed over the actors of a host."""
    total = 0.0
    for address, meter in measurements.actor_metrics:
        if address.role != "client_actor" and address.number == host:
            bins = meter.rows[:, meter.columns.index("bin")]
            inside = (bins > WINDOW.start) & (bins <= WINDOW.stop)
            total += meter.rows[inside, meter.columns.index(name)].sum()
    return total


@pytest.mark.system
@pytest.mark.parametrize(("profile", "protocol", "replicas"), CASES)
@pytest.mark.sampled(every=5, first=4)
def test_saturated_throughput_is_within_10_percent_of_the_capacity(
    profile: str, protocol: str, replicas: int
) -> None:
    measurements = saturated(profile, protocol, replicas)
    assert measurements.safety_violation == "ok"
    capacity_rps = capacity(config(profile, protocol, replicas, **SATURATED)).throughput_rps
    assert completed(measurements) / WINDOW_S == pytest.approx(capacity_rps, rel=0.1)


def test_all_repeats_of_a_point_have_the_same_capacity() -> None:
    """They differ in their seed, and so in the commands of their clients."""
    runs = [WorkloadConfig(service="kv", egress_mbit_s=20.0, seed=seed) for seed in (1, 2)]
    assert capacity(runs[0]) == capacity(runs[1])


@pytest.mark.parametrize("keys", [1000, 1_000_000])
def test_the_capacity_assumes_a_loaded_store(keys: int) -> None:
    """The first requests insert all keys. Then each read returns a value of 1,000 bytes."""
    reads = {"service": "kv", "kv_get_fraction": 1.0, "kv_writes": "put", "request_bytes": 1000}
    config = WorkloadConfig(protocol="unreplicated", replicas=1, kv_keys=keys, **reads)
    assert usage_per_host(config)[Place.LEADER].bytes_out == pytest.approx(1009, abs=1)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("reads", [0.5, 0.95])
def test_the_capacity_of_a_store_uses_mean_request_sizes(reads: float) -> None:
    run = WorkloadConfig(
        service="kv",
        kv_writes="put",
        kv_get_fraction=reads,
        kv_keys=200,
        request_bytes=1000,
        clients=400,
        egress_mbit_s=20.0,
        network_delay_ms=0.5,
    )
    found = completed(simulate_run(run, LOAD_S)) / WINDOW_S
    assert found == pytest.approx(capacity(run).throughput_rps, rel=0.1)


@pytest.mark.parametrize(("profile", "protocol", "replicas"), CASES)
@pytest.mark.long
def test_measured_usage_per_request_matches_the_computed_usage(
    profile: str, protocol: str, replicas: int
) -> None:
    measurements = saturated(profile, protocol, replicas)
    requests = completed(measurements)
    used = usage_per_host(config(profile, protocol, replicas, **SATURATED))
    leader, follower = used[Place.LEADER], used[Place.FOLLOWER]
    for name, of_leader, of_follower in (
        ("network_bytes_out", leader.bytes_out, follower.bytes_out),
        ("network_bytes_in", leader.bytes_in, follower.bytes_in),
        ("modelled_cpu_s", leader.cpu_s, follower.cpu_s),
    ):
        of_all = sum(count(measurements, host, name) for host in range(replicas))
        expected = of_leader + (replicas - 1) * of_follower
        # Acknowledgements that fit one message may be sent in several.
        assert 0.98 * expected <= of_all / requests <= 1.12 * expected, name


@pytest.mark.parametrize(("batch_bytes", "window"), [(512, 4), (8192, 2)])
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.long
def test_throughput_never_exceeds_the_capacity(
    protocol: str, batch_bytes: int, window: int
) -> None:
    """Even if one acknowledgement covers several batches."""
    settings = {
        "batch_bytes_max": batch_bytes,
        "window": window,
        "dissemination_batch_bytes_max": batch_bytes,
        "dissemination_window": window,
    }
    run = config("srds12", protocol, 3, **{**SATURATED, **settings, "clients": 100})
    found = completed(simulate_run(run, 0.4), slice(1, 4)) / 0.3
    assert found <= 1.02 * capacity(run).throughput_rps


@pytest.mark.long
def test_no_host_sends_more_than_its_network_allows() -> None:
    """All bytes of a frame are counted at once, after the frame has been sent."""
    for profile, protocol, replicas in CASES:
        measurements = saturated(profile, protocol, replicas)
        limits = config(profile, protocol, replicas)
        for host in range(replicas):
            mbit = count(measurements, host, "network_bytes_out") * 8e-6
            assert mbit <= limits.egress_mbit_s * (WINDOW_S + BIN_S)


@pytest.mark.parametrize(
    ("reads_from", "reads", "capacity_rps"),
    [
        ("log", 1.0, 5000),
        ("leader", 1.0, 5000),
        ("any_replica", 1.0, 15_000),
        # The leader serves all writes, and followers execute them, too.
        ("any_replica", 0.5, 10_000),
    ],
)
def test_a_local_read_costs_only_the_host_that_serves_it(
    reads_from: str, reads: float, capacity_rps: float
) -> None:
    cpu = {"cpu_us_per_client_request": 100, "cpu_us_per_executed_request": 100}
    config = WorkloadConfig(service="kv", kv_get_fraction=reads, reads_from=reads_from, **cpu)
    assert capacity(config).throughput_rps == pytest.approx(capacity_rps, rel=0.03)
