"""The length of a burst follows the link."""

import pytest

from actors.protocols.config import Config
from actors.protocols.log.burst import RESPONSES_MAX, SINGLES_KEPT, Burst


def settled(round_trip_s: float, response_s: float, **settings: int) -> Burst:
    burst = Burst(Config(**settings))
    for _ in range(20):
        burst.begin(0.0)
        burst.end(round_trip_s + burst.responses * response_s)
    return burst


@pytest.mark.parametrize(("response_s", "responses"), [(0, RESPONSES_MAX), (0.01, 30), (10, 1)])
def test_the_responses_of_a_burst_take_three_round_trips(response_s: float, responses: int) -> None:
    assert settled(0.1, response_s).responses == pytest.approx(responses, abs=1)


def test_a_burst_fits_half_of_the_send_queue() -> None:
    assert settled(0.1, 0, queue_bytes_max=1 << 19).responses == 4


def test_a_single_response_corrects_a_round_trip_that_seemed_too_short() -> None:
    burst = settled(0.001, 0)
    burst.reset()
    burst.begin(0.0)
    burst.end(0.1)
    assert burst.responses == 4


def test_the_queues_of_other_traffic_do_not_lengthen_a_burst() -> None:
    """A round trip of 2 ms now takes 20 ms, because clients fill the link."""
    burst = settled(0.002, 0.005)
    for _ in range(SINGLES_KEPT):
        burst.begin(0.0)
        burst.end(0.02 + burst.responses * 0.005)
        assert 1 <= burst.responses <= 2


def test_a_round_trip_that_seemed_too_short_expires() -> None:
    burst = Burst(Config())
    burst.begin(0.0)
    burst.end(0.001)
    for _ in range(3 * SINGLES_KEPT):
        burst.begin(0.0)
        burst.end(0.1 + burst.responses * 0.01)
    assert burst.responses == 30


def test_the_early_answer_to_a_repeated_request_is_no_round_trip() -> None:
    burst = Burst(Config())
    burst.begin(0.0, is_repeated=True)
    burst.end(0.004)
    now = 1.0
    for _ in range(6):
        burst.begin(now)
        now += 0.1 + 0.004 * burst.responses
        burst.end(now)
    assert burst.responses == 75
