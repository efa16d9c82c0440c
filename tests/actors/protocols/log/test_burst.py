"""The length of a burst follows the link."""

import pytest

from actors.protocols.config import Config
from actors.protocols.log.burst import RESPONSES_MAX, Burst


def settled(round_trip_s: float, response_s: float, **settings: int) -> Burst:
    burst = Burst(Config(**settings))
    for _ in range(20):
        burst.begin(0.0)
        burst.end(round_trip_s + burst.responses * response_s)
    return burst


@pytest.mark.parametrize(("response_s", "responses"), [(0, RESPONSES_MAX), (0.01, 34), (10, 4)])
def test_a_burst_takes_four_times_as_long_as_one_response(
    response_s: float, responses: int
) -> None:
    assert settled(0.1, response_s).responses == pytest.approx(responses, abs=1)


def test_a_burst_fits_half_of_the_send_queue() -> None:
    assert settled(0.1, 0, queue_bytes_max=2 << 20).responses == 4


def test_a_single_response_corrects_a_round_trip_that_seemed_too_short() -> None:
    burst = settled(0.001, 0)
    burst.reset()
    burst.begin(0.0)
    burst.end(0.1)
    assert burst.responses == 4
