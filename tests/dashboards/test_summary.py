"""`Findings` gives programs the answer and the rows of the comparison table."""

import pandas as pd

from dashboards.summary import Findings, findings_of
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.facts import facts, numbers
from tests.support.sweeps import speedup_by_hosts, sweep_of


def findings_in(runs: pd.DataFrame) -> Findings:
    return findings_of(Sweep(runs, NO_SUITE))


def test_each_row_is_a_fact_and_the_comparison_has_the_largest_speedup() -> None:
    found = findings_in(sweep_of(speedup_by_hosts, replicas=[3, 5]))
    assert facts(found.sentence) == ["100", "S-Paxos", "2.0", "JPaxos", "3", "4.0", "5"]
    assert [(fact.settings["replicas"], *numbers(fact.value)) for fact in found.facts] == [
        *((3, "300"), (3, "600")),
        *((5, "150"), (5, "600")),
    ]
    assert (found.comparison.ratio, found.comparison.faster["protocol"]) == (4.0, "spaxos")
    assert (found.varied, found.runs) == (["replicas"], None)


def test_without_an_answer_the_sentence_has_the_best_row() -> None:
    found = findings_in(sweep_of(speedup_by_hosts, protocol=["jpaxos"]))
    assert (facts(found.sentence), found.comparison) == (["300", "JPaxos"], None)


def test_without_a_valid_run_the_reason_names_the_failure() -> None:
    found = findings_in(sweep_of().assign(outcome="no quorum"))
    assert (found.comparison, found.facts) == (None, ())
    assert "no quorum" in found.reason
