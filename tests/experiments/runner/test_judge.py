"""Each attempt stays stored with its verdict, and the next one says why it was needed."""

import pandas as pd
import pytest

import paxoscope
from experiments.storage import store
from tests.support.fake_backend import measured
from tests.support.fake_real_hosts import retrying
from tests.support.manual import runs_that_count
from tests.support.scripted_ray import ScriptedRay

MODELLED = {"profile": "ethernet-100mbit", "protocol": "jpaxos", "clients": 4, "repeats": 1}


def attempts_in(folder) -> pd.DataFrame:
    rows = pd.read_parquet(folder / store.RUNS_FILE)
    assert rows["run_id"].is_unique
    assert set(runs_that_count(folder)) == set(
        paxoscope.runs(folder).query("outcome == 'ok'").run_id
    )
    return rows


@pytest.mark.parametrize(
    ("mishaps", "verdicts", "dilations"),
    [
        (["lost node", "stall", "late"], "retry retry retry accepted", [1, 1, 1, 2]),
        (["Ray dies"], "retry accepted", [1, 1]),
        (["near peak"] * 2, "retry accepted", [1, 2]),
        (["lost node"] * 4, "retry retry retry failed", [1] * 4),
        (["crash"], "failed", [1]),
    ],
)
@pytest.mark.sampled(every=5)
def test_each_accident_leaves_a_row(*, mishaps, verdicts, dilations, monkeypatch, tmp_path, capsys):
    ScriptedRay(monkeypatch, *mishaps, behave=measured)
    paxoscope.run(**MODELLED, out=tmp_path)
    rows = attempts_in(tmp_path)
    assert (rows["verdict"].tolist(), rows["dilation"].tolist()) == (verdicts.split(), dilations)
    assert rows["attempt"].tolist() == list(range(1, len(rows) + 1))
    assert rows["retry_reason"].tolist() == ["", *rows["reason"][:-1]]
    assert rows["question_id"].nunique() == rows["settings_id"].nunique() == 1
    assert paxoscope.runs(tmp_path)["run_id"].tolist() == [rows["run_id"].iloc[-1]]
    printed = "".join(capsys.readouterr())
    assert all(reason in printed for reason in rows["retry_reason"])


def test_a_failed_row_stays_as_it_was_when_the_next_command_repeats_it(monkeypatch, tmp_path):
    ScriptedRay(monkeypatch, "crash", behave=measured)
    paxoscope.run(**MODELLED, out=tmp_path)
    before = attempts_in(tmp_path)
    assert paxoscope.run(**MODELLED, out=tmp_path)
    after = attempts_in(tmp_path)
    pd.testing.assert_frame_equal(after[:1], before, check_dtype=False, check_like=True)
    assert before["reason"][0] in after["retry_reason"][1]


def test_a_run_that_missed_its_peak_counts_if_its_retry_fails(monkeypatch, tmp_path) -> None:
    ScriptedRay(monkeypatch, "near peak", "crash", behave=measured)
    assert paxoscope.run(**MODELLED, out=tmp_path).runs["verdict"].tolist() == ["retry"]


def test_a_correction_is_the_verdict_of_the_run_with_the_warning(hosts) -> None:
    hosts.behave = retrying(timeout_ms=5000)
    hosts.run(load="", protocol="jpaxos", arrival_rate_rps=500, repeats=1)
    first, second = attempts_in(hosts.folder).to_dict("records")
    assert (first["verdict"], second["verdict"]) == ("retry", "accepted")
    assert second["retry_reason"] == first["reason"] != ""
    assert first["question_id"] == second["question_id"]
    assert first["settings_id"] != second["settings_id"]


@pytest.mark.system
def test_a_burst_is_the_verdict_of_its_trial(tmp_path) -> None:
    hosts = {"profile": "ethernet-10mbit", "request_bytes": 5000, "network_delay_ms": 5}
    search = {"peak": True, "loads_below_peak": 0, "warmup_s": 0.5, "duration_s": 0.7}
    paxoscope.run(backend="simulation", protocol="jpaxos", **hosts, **search, out=tmp_path)
    burst, trial, peak = attempts_in(tmp_path).to_dict("records")
    assert [row["verdict"] for row in (burst, trial, peak)] == ["retry", "accepted", "accepted"]
    assert trial["retry_reason"] == burst["reason"]
    assert burst["throughput_rps"] > burst["capacity_rps"]


@pytest.mark.parametrize("key", ["seed", "dilation"])
def test_each_value_that_the_user_lists_keeps_its_runs(key: str, monkeypatch, tmp_path) -> None:
    ScriptedRay(monkeypatch, "late", behave=measured)
    for _ in range(2):
        assert len(paxoscope.run(**MODELLED, **{key: [1, 4]}, out=tmp_path).runs) == 2
    assert len(attempts_in(tmp_path)) == 3


def test_a_run_of_fixed_length_stands_for_a_shorter_one_of_the_same_suite(hosts) -> None:
    lengths = {"run_length": ["as_needed", "fixed"], "clients": 4, "repeats": 1}
    assert hosts.run(load="", protocol="jpaxos", **lengths).is_complete
    assert [config.run_length for config in hosts.ran] == ["fixed"]
