"""Change any one setting: no bar, fit, median or table takes the two runs for repeats."""

import re
from contextlib import suppress
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from dashboards.app.pages.runs.table import table_rows
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import result_table
from dashboards.report.run_table import run_table
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.regressions import compare
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.errors import InputError
from experiments.extras.calibration import measured
from experiments.suite.run_config import KINDS, THROTTLES, Trait, settings_with
from paxoscope._results import Results
from tests.properties.drawn import Draw, brief, is_possible, other_value, row, stored
from tests.support.simulated import point

UNLIKE = [key for key in KINDS if key not in ("seed", "case")]


def pooling(results: Results) -> list[str]:
    """Return the outputs that have fewer points than there are runs, or that show an interval."""
    runs, count = results.runs, len(results.runs)
    sweep = Sweep(runs, SweepContext.read(results.folder))
    tables = {
        "points": results.points,
        "report": run_table(runs, results.warnings, sweep.context).rows,
        "paper": result_table(sweep.table()),
        "comparison": results.table(by_load=True),
        "dashboard": table_rows(ResultIndex(results.folder.parent), [results.folder.name]),
        "compare": compare(sweep, sweep),
    }
    found = [name for name, table in tables.items() if len(table) < count]
    for name in results.figures:
        figure = results.figure(name)
        bars = (getattr(e, axis, None) for e in figure.data for axis in ("error_x", "error_y"))
        has_interval = any(np.nansum(each.array or [0]) > 0 for each in bars if each is not None)
        found += [name] * bool(has_interval or re.search(r"Repeats\D*[2-9]", figure.to_json()))
    return found


@pytest.mark.system
def test_unlike_runs_are_never_pooled(draw: Draw, tmp_path: Path) -> None:
    base = {key: value for key, value in brief(draw).items() if "group" not in key}
    base["protocol"] = "raft"
    keys = draw.sample(UNLIKE, len(UNLIKE))
    key, value = next((key, new) for key in keys if (new := other_value(base, key)) is not None)
    both = [
        each for each in ("raft", "jpaxos") if is_possible(base | {key: value, "protocol": each})
    ]
    axes = {"protocol": both, key: [getattr(point(**base), key), value]}
    shared = {name: each for name, each in base.items() if name not in axes}
    _, results = stored(tmp_path / "laws", shared, axes=axes)
    assert not results or pooling(results) == [], (key, base)


@pytest.mark.long
def test_two_timeouts_have_two_bars(tmp_path: Path) -> None:
    base = {"network_delay_ms": 5, "clients": 3, "warmup_s": 0.3, "duration_s": 3}
    cases = {"a": {"faults": "0.3 cut host 0"}, "b": {"faults": "0.3 cut host 0 one-way"}}
    _, results = stored(tmp_path, base, axes={"suspect_timeout_ms": [300, 2000]}, cases=cases)
    bars = [*results.figure("costs_of_broken_links").select_traces({"type": "bar"})]
    waits = bars[2:4]  # The middle row of panels, with a column for each timeout.
    assert [min(each.y) for each in waits] == pytest.approx([0.34, 2.04], abs=0.03)


@pytest.mark.long
def test_a_fit_tells_unlike_runs_apart_or_refuses_them() -> None:
    """Only settings that lead up to a peak may differ within one. The highest run then counts."""
    settings = {"protocol": "raft", "profile": "tcp-10mbit", "clients": 3, "duration_s": 0.1}
    run = row(point(**settings, warmup_s=0.1)) | {"system_version": ""}
    harmless = {*THROTTLES, *settings_with(Trait.TUNED), "transport", "workload"}
    harmless |= {"run_length", "placement", "host_labels", "client_labels", "profile", "disk"}
    left_out = {"faults": "0 pause host 1", "regions": "aws-2021", "slow_hosts": "follower cpu 50%"}
    for key, value in left_out.items():
        assert len(measured.runs_of_system(pd.DataFrame([run, run | {key: value}]), None)) == 1
    for key in {*UNLIKE} - harmless - {*left_out}:
        if (value := other_value(settings, key)) is not None:
            with suppress(InputError):
                runs = measured.runs_of_system(pd.DataFrame([run, run | {key: value}]), None)
                measured.hosts_of(runs)
                assert len(measured.highest(aggregate_repeats(runs))) == 2, key
