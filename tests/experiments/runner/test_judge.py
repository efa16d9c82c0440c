"""Each attempt stays stored with its verdict, and the next one says why it was needed."""

import pandas as pd
import pytest

import paxoscope
from experiments.metrics.run_result import RunResult
from experiments.storage import store
from tests.support.fake_backend import measured
from tests.support.fake_real_hosts import retrying, served
from tests.support.manual import runs_that_count
from tests.support.scripted_ray import ScriptedRay

GIVEN_LOAD = {"load": "", "protocol": "jpaxos", "clients": 400, "soft_quota_cores": 0}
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


def test_a_correction_is_the_verdict_of_the_run_with_the_warning(hosts, capsys) -> None:
    hosts.behave = retrying(timeout_ms=5000)
    hosts.run(load="", protocol="jpaxos", arrival_rate_rps=500, repeats=1)
    first, second = attempts_in(hosts.folder).to_dict("records")
    assert (first["verdict"], second["verdict"]) == ("retry", "accepted")
    assert second["retry_reason"] == first["reason"] != ""
    assert "client_timeout_ms=8" in "".join(capsys.readouterr())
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


def bounded(hosts, behave):
    """Return `behave` for a sweep that must end soon."""

    def count(config):
        if len(hosts.ran) > 20:
            pytest.fail("the sweep does not end")
        return behave(config)

    return count


def fail(_config):
    return RunResult.failed("lost")


@pytest.mark.provokes_violation
@pytest.mark.parametrize(
    "load", [{"load": "", "clients": 4}, {"peak": True, "loads_below_peak": 0}]
)
@pytest.mark.parametrize("is_unsafe", [False, True], ids=["then failed", "unsafe"])
@pytest.mark.sampled(every=4)
def test_a_short_run_does_not_keep_its_full_twin_from_ending(hosts, load, is_unsafe) -> None:
    hosts.behave = lambda config: served(config)._replace(safety="diverged" if is_unsafe else "ok")
    hosts.run(protocol="jpaxos", **load, repeats=1, run_length="as_needed")
    hosts.behave = bounded(hosts, served if is_unsafe else fail)
    assert hosts.run(protocol="jpaxos", **load, repeats=1, run_length="fixed").is_complete
    assert len(paxoscope.load(hosts.folder).failures)


def test_a_damaged_misplaced_run_whose_repetition_fails_leaves_the_sweep_unfinished(hosts) -> None:
    def grow(config):
        if len(hosts.ran) > 2:
            raise KeyboardInterrupt
        return served(config)._replace(nodes=2 * len(hosts.ran) - 1)

    hosts.behave = grow
    with pytest.raises(KeyboardInterrupt):
        hosts.run(**GIVEN_LOAD, repeats=2)
    (hosts.folder / "timeline" / f"{store.all_runs(hosts.folder).run_id[0]}.parquet").unlink()
    hosts.behave = bounded(hosts, fail)
    assert not hosts.run(**GIVEN_LOAD, repeats=2)
    assert len(hosts.ran) == 1
    assert not store.is_finished(hosts.folder)


@pytest.mark.parametrize(
    ("mishaps", "shares", "kept"),
    [(["", "stall"], [0.2, 0.0, 0.6, 0.7], 0.2), (["", "nodes join"], [0.2, 0.3, 0.4], 0.3)],
)
def test_the_least_disturbed_of_the_best_placed_attempts_counts(
    mishaps, shares, kept, monkeypatch, tmp_path
) -> None:
    remaining = iter(shares)
    ScriptedRay(
        monkeypatch,
        *mishaps,
        behave=lambda config: served(config)._replace(background_cpu_share=next(remaining, 0.9)),
    )
    runs = paxoscope.run(**GIVEN_LOAD, repeats=1, out=tmp_path).runs
    assert runs[["outcome", "background_cpu_share"]].to_numpy().tolist() == [["ok", kept]]
