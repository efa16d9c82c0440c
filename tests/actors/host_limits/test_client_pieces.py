"""On modelled hosts, clients are independent of each other and of their client actors."""

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from actors.protocols.config import Config
from tests.support.simulated import measure

SLOW_LINKS = {"profile": "ethernet-10mbit", "request_bytes": 1000, "warmup_s": 0.5}


def test_frames_are_shared_without_a_limit_where_nothing_is_modelled() -> None:
    assert Config(clients=6400).requests_per_frame == 0
    assert Config(clients=6400, network_delay_ms=1.0).requests_per_frame == 200
    assert (
        Config(clients=6400, network_delay_ms=1.0, requests_per_frame_max=9).requests_per_frame == 9
    )


@pytest.mark.system
def test_the_clients_of_one_client_actor_saturate_the_uplink_of_the_leader() -> None:
    """It sends each request twice: 10 Mbit/s carry 620 requests/s. In lockstep it idles a third."""
    found = measure(**SLOW_LINKS, clients=60, client_actors=1, duration_s=2)
    assert found["throughput_rps"] == pytest.approx(10e6 / 8 / (2 * 1008), rel=0.03)


@settings(max_examples=5, derandomize=True, deadline=None, phases=[Phase.explicit, Phase.generate])
@example(protocol="spaxos", clients=700, client_actors=7, request_bytes=20, delay_ms=20, cpu_us=0)
@given(
    protocol=st.sampled_from(["jpaxos", "spaxos", "pigraft", "compartmentalized", "mandator"]),
    clients=st.sampled_from([20, 150, 700]),
    client_actors=st.integers(2, 20),
    request_bytes=st.sampled_from([20, 300]),
    delay_ms=st.sampled_from([5, 20]),
    cpu_us=st.sampled_from([0, 100]),
)
@pytest.mark.long
def test_the_number_of_client_actors_changes_no_result(
    *, protocol, clients, client_actors, request_bytes, delay_ms, cpu_us
) -> None:
    run = {
        **SLOW_LINKS,
        "protocol": protocol,
        "clients": clients,
        "request_bytes": request_bytes,
        "network_delay_ms": delay_ms,
        "cpu_us_per_client_request": cpu_us,
        "warmup_s": 1,
        "duration_s": 4,
    }
    one, many = (measure(**run, client_actors=each) for each in (1, client_actors))
    for key in ("throughput_rps", "latency_ms_mean"):
        assert many[key] == pytest.approx(one[key], rel=0.05)
