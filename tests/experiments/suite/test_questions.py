"""Each question's answer agrees with arithmetic, and needs no warning."""

import numpy as np
import pytest

import paxoscope
from experiments.analysis.sweep import Sweep
from experiments.suite.subjects import QUESTIONS
from experiments.text.headline import headline_of

LINK_RPS = 10e6 / 8 / 1008
"""Requests of 1 kB, with their headers, that pass a link of 10 Mbit/s."""

# A request takes 4 delays in JPaxos, and 6 in S-Paxos with five hosts. On `srds12`, a host needs
# 12.7 µs per request of its clients, and 1.4 µs to execute any request.
PREDICTIONS = {
    "gain_and_price": ("throughput_rps", [LINK_RPS / 4], [LINK_RPS]),
    "more_hosts": ("throughput_rps", [LINK_RPS / 2, LINK_RPS / 4, LINK_RPS / 6], [LINK_RPS] * 3),
    "larger_requests": ("throughput_rps", [70e3, 57e3, 6250], [174e3, 124e3, 12_500]),
    "batch_size": ("throughput_rps", [5000, 8200, 9700], None),
    "expensive_execution": ("throughput_rps", [135e3, 88e3, 10e3], [315e3, 100e3, 10e3]),
    "wan": ("latency_ms_p50", [4.3, 40, 200], [6.3, 60, 300]),
    "packet_loss": ("latency_ms_mean", [20, 21, 22], None),
    "uneven_clients": (
        "throughput_rps",
        [LINK_RPS / 4] * 3,
        [LINK_RPS, LINK_RPS / 2, LINK_RPS / 4],
    ),
    "leader_failure": ("unavailability_s", [0.24], [0.24]),
}
"""The main measure of each question, and its values for JPaxos and S-Paxos along the axis.

Where S-Paxos has no simple formula, its ratio to JPaxos must rise along the axis.
"""


@pytest.mark.long
@pytest.mark.parametrize("name", QUESTIONS.names)
@pytest.mark.parametrize("seed", range(3))
def test_a_question_has_the_predicted_answer_and_no_warning(name, seed, tmp_path):
    results = paxoscope.run(name, out=tmp_path, seed=seed)
    assert not (results.runs["overloaded"] > 0).any()
    sweep = Sweep.read(tmp_path)
    table = sweep.table()
    headline = headline_of(sweep, table)
    assert headline.answer
    assert sweep.shown(sweep.warnings).query("severity != 'note'")["rule"].tolist() == []
    assert not [tag for tag in headline.tags if tag.tone in ("warning", "error")]
    measure, of_jpaxos, of_spaxos = PREDICTIONS[name]
    assert table.question.measure == measure
    # The formulas omit TCP's timeouts. At 2% loss, one adds a fifth to the mean of some repeats.
    lowest = f"{measure}_low"
    jpaxos, spaxos = (
        np.array([row.highest[lowest] for row in table.rows if row.highest["protocol"] == each])
        for each in ("jpaxos", "spaxos")
    )
    assert jpaxos == pytest.approx(of_jpaxos, rel=0.1)
    if of_spaxos:
        assert spaxos == pytest.approx(of_spaxos, rel=0.1)
    else:
        assert (np.diff(spaxos / jpaxos) > 0).all()
