"""The figure of broken links shows what they cost, by case and protocol."""

import numpy as np
import pandas as pd
import pytest

from dashboards.figures.time_series.partitions import costs_of_broken_links, has_partitions
from tests.support.results.result_set import results_with_faults

FAULTS = ("2 cut host 0 from host 2", "2 cut host 1 from host 2")


@pytest.mark.system
def test_the_end_of_the_window_is_compared_with_the_time_before_the_first_fault() -> None:
    runs, timeline, *_ = results_with_faults(*FAULTS)
    runs = runs.assign(case=runs["faults"], leader_changes=0.0, unavailability_s=0.5)
    assert has_partitions(runs)
    warmup_s = runs["warmup_s"].iloc[0]
    cut = {"time_s": warmup_s + 2, "event": "cut", "target": "host-0", "detail": ""}
    events = pd.DataFrame([cut | {"run_id": run_id} for run_id in runs["run_id"]])
    is_late = (timeline["run_id"] == runs["run_id"].iloc[0]) & (timeline["time_s"] > warmup_s + 5)
    timeline["completed"] = np.where(is_late, 25, 100)
    figure = costs_of_broken_links(runs, timeline, events)
    shares = sorted(
        share for bar in figure.select_traces({"type": "bar", "yaxis": "y3"}) for share in bar.y
    )
    assert shares == pytest.approx([0.25, 1.0, 1.0, 1.0])


@pytest.mark.system
def test_the_figure_needs_several_cases_with_broken_links() -> None:
    runs, *_ = results_with_faults(*FAULTS, "2 kill host leader")
    assert not has_partitions(runs.assign(case=runs["faults"]))
    assert not has_partitions(runs[runs["faults"] == FAULTS[0]].assign(case="one"))
