"""Suites with an axis that has no effect ran on 0.7.0, so they still run."""

import pytest

import paxoscope
from experiments.analysis.estimates.ratio import TIE
from tests.support.sweeps import sweep_of, without_noise

SUITE = """
[base]
backend = "simulation"
network_delay_ms = 10
clients = 4
[axes]
protocol = ["jpaxos", "spaxos"]
ack_delay_ms = [0, 5]
"""
SHORT = {"warmup_s": 0.1, "duration_s": 0.2, "window": 2, "repeats": 1, "parallel": 1}
FORMER = {"protocol": "spaxos", "ack_delay_ms": 0, "dissemination_batch_delay_ms": 0}


@pytest.mark.system
@pytest.mark.parametrize(
    ("suite", "settings", "idle"),
    [
        ("own.toml", {"protocol": "jpaxos"}, "ack_delay_ms"),
        ("srds12_unloaded", {"protocol": "raft", "replicas": 3}, "accept_to"),
        ("own.toml", {**FORMER, "batch_delay_ms": [0, 20]}, "batch_delay_ms"),
    ],
)
def test_an_idle_axis_runs_and_is_named_before_and_after(
    suite, settings, idle, *, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own.toml").write_text(SUITE)
    results = paxoscope.run(suite, **SHORT, **settings)
    assert results
    assert f"{idle} has no effect" in capsys.readouterr().err
    assert idle in results.findings.sentence
    assert {*results.table(idle)["vs_first_direction"]} == {""}


def test_the_answer_names_what_was_meant_and_no_tie(tmp_path):
    runs = sweep_of(protocol=["jpaxos"], dissemination_batch_bytes_max=[100, 200, 400])
    results = paxoscope.Results(tmp_path, without_noise(runs))
    assert " batch_bytes_max" in results.findings.sentence
    assert {*results.table()["vs_first_direction"]} == {""}
    assert TIE not in str(results)


def test_an_idle_axis_does_not_hide_the_answer_about_another(tmp_path):
    runs = sweep_of(
        lambda network_delay_ms, **_: {"throughput_rps": 1000 / network_delay_ms},
        protocol=["jpaxos"],
        ack_delay_ms=[0, 5],
        network_delay_ms=[5, 20],
    )
    sentence = paxoscope.Results(tmp_path, without_noise(runs)).findings.sentence
    assert "0.25" in sentence
    assert "ack_delay_ms" in sentence
