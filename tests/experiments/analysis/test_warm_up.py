import pandas as pd
import pytest

from experiments.analysis.warm_up import enough_warmup_s
from experiments.suite.run_config import BIN_S


@pytest.mark.parametrize(
    ("replies", "enough_s"),
    [
        ([100] * 20, 0.0),
        ([0, 20, 80, *[100] * 17], 0.3),
        ([250, *[100] * 19], 0.1),
        ([98, 102] * 10, 0.0),
        ([50, *[60, 140] * 10], 0.0),  # No further from the mean than the later bins.
    ],
)
def test_the_throughput_is_steady_after_the_last_unusual_bin(
    replies: list[int], enough_s: float
) -> None:
    bins = pd.DataFrame({"bin": range(len(replies)), "completed": replies})
    run = {"warmup_s": 0.5, "duration_s": len(replies) * BIN_S - 0.5, "latency_ms_p99": 20.0}
    assert enough_warmup_s(run, bins) == enough_s


def test_bursts_of_batches_are_no_warm_up() -> None:
    """Clients that wait 250 ms for each reply get none in most bins."""
    replies = [0, 0, 0, *[0, 90, 0, 0, 60, 0] * 5]
    bins = pd.DataFrame({"bin": range(len(replies)), "completed": replies})
    run = {"warmup_s": 0.3, "duration_s": 3.0, "latency_ms_p99": 250.0}
    assert enough_warmup_s(run, bins) == 0.3


def test_a_run_of_one_batch_says_nothing_about_its_warm_up() -> None:
    bins = pd.DataFrame({"bin": [0, 1, 2], "completed": [0, 0, 3]})
    run = {"warmup_s": 0.0, "duration_s": 0.3, "latency_ms_p99": 250.0}
    assert enough_warmup_s(run, bins) is None
