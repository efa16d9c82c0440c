"""Which runs count as disturbed by other programs."""

import math

import pandas as pd
import pytest

from actors.protocols.config import CPU_COSTS
from experiments.metrics.disturbance import are_disturbed, disturbance, is_disturbed


def run(background_share: float, lost_share=math.nan, own_share=0.3, **columns):
    conditions = {"background_cpu_share": background_share, "lost_quota_share": lost_share}
    machine = {"nodes": 1, "machine_share": background_share + own_share}
    return dict.fromkeys(CPU_COSTS, 0.0) | conditions | machine | columns


AT_QUOTA_OF_WORK = {"usual_probe_ms": 0.1, "limited_by": "CPU"}

CASES = {
    "idle": (run(0.03), False),
    "busy": (run(0.2), True),
    "virtual time": (run(math.nan), False),
    "modelled CPU": (run(0.5, cpu_us_per_message=5.0), False),
    "quota on an idle machine": (run(0.03, 0.04), False),
    "quota of time on a busy machine": (run(0.2, 0.02, limited_by="CPU"), True),
    "absorbed by a quota of work": (run(0.4, 0.02, **AT_QUOTA_OF_WORK), False),
    "quota of work on a full machine": (run(0.36, 0.06, 0.62, **AT_QUOTA_OF_WORK), True),
    "machine filled by its own quotas": (run(0.03, 0.06, 0.95, **AT_QUOTA_OF_WORK), False),
    "idle cluster": (run(0.08, 0.0, math.nan, nodes=4, **AT_QUOTA_OF_WORK), False),
    "cluster with a busy client pod": (run(0.06, 0.0, 0.89, nodes=4, **AT_QUOTA_OF_WORK), False),
    "below a quota of work": (run(0.4, 0.0, usual_probe_ms=0.1, limited_by="clients"), True),
    "starved of a quota of work": (run(0.4, 0.2, usual_probe_ms=0.1, limited_by="machine"), True),
    "starved by other programs": (run(0.08, 0.13), True),
    "starved by its own quotas": (run(0.02, 0.6), False),
}


@pytest.mark.parametrize("case", CASES)
def test_the_conditions_decide_whether_a_run_is_disturbed(case: str) -> None:
    row, expected = CASES[case]
    assert is_disturbed(row) == expected


def test_a_table_is_rated_like_its_rows() -> None:
    rows, expected = zip(*CASES.values(), strict=True)
    rated = are_disturbed(pd.DataFrame(rows, index=list(CASES)))
    assert rated.to_dict() == dict(zip(CASES, expected, strict=True))


def test_the_disturbance_grows_with_the_load_of_other_programs() -> None:
    assert disturbance(run(0.05)) < disturbance(run(0.2)) < disturbance(run(0.4))
    assert disturbance(run(0.2, 0.15)) < disturbance(run(0.4, 0.5))


def test_of_two_starved_runs_the_one_that_lost_less_quota_is_less_disturbed() -> None:
    starved = {"usual_probe_ms": 0.1, "limited_by": "machine"}
    assert disturbance(run(0.45, 0.12, **starved)) < disturbance(run(0.3, 0.26, **starved))
