import pandas as pd
import pytest

from experiments.metrics.measurement_window import replies_between_bursts


def _timeline(completed):
    return pd.DataFrame({"bin": range(len(completed)), "completed": completed})


@pytest.mark.parametrize("warmup_s", [0.5, 0.6, 0.7, 0.8, 0.9])
def test_regular_bursts_give_their_rate_wherever_the_window_lies(warmup_s):
    """500 replies every 0.5 s are 1,200 in 1.2 s. A count would be 1,000 or 1,500."""
    timeline = _timeline([0, 0, 0, 0, 500] * 6)

    assert replies_between_bursts(timeline, warmup_s, 1.2) == pytest.approx(1200)


def test_replies_without_a_silence_are_counted():
    assert replies_between_bursts(_timeline([9, 1, 2, 3, 9]), 0.1, 0.3) == 1 + 2 + 3


def test_the_silence_after_the_last_reply_adds_nothing():
    assert replies_between_bursts(_timeline([5, 7, 0, 0, 0]), 0.1, 0.4) == 7
