"""A fix can be pasted as printed, and never proposes what is already in force."""

import pandas as pd
import pytest

from dashboards.app.form.fields import FIELDS
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings import result_checks
from experiments.analysis.warnings.result_checks import (
    at_percentile,
    check_results,
    group_by_rule_among,
)
from experiments.analysis.warnings.rules import RULES
from experiments.suite import load_suite
from tests.properties.drawn import Draw, brief, row
from tests.support.results.diagnosed import FAULTLESS
from tests.support.simulated import point
from tests.support.sweeps import sweep_of

PROVENANCE = {"commit": "", "paxoscope_version": "0", "ray_version": "0"}
WITH_PROPOSALS = [
    name for name, rule in RULES.items() if rule.fix_recipe and rule.severity != "error"
]


def fixes(runs: pd.DataFrame) -> dict[str, dict[str, object]]:
    """Return the change that each warning proposes, by rule."""
    summaries = group_by_rule_among(
        at_percentile(check_results(runs, NO_SUITE)), runs, NO_SUITE.suite
    )
    return {each.name: dict(each.fix.change) if each.fix else {} for each in summaries}


def test_advice_is_new(draw: Draw) -> None:
    run = PROVENANCE | row(point(**brief(draw)))
    for name, change in fixes(pd.DataFrame([run])).items():
        assert all(run.get(key) != value for key, value in change.items()), name


@pytest.mark.sampled(every=6)
@pytest.mark.parametrize("name", WITH_PROPOSALS)
def test_every_fix_is_a_valid_option_and_is_not_repeated(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Generated settings trigger few rules, so here the rule matches every run."""
    always = RULES[name]._replace(finds=lambda runs: runs["run_id"] != "")
    monkeypatch.setattr(result_checks, "RULES", {name: always})
    troubled = {"completed": 500.0, "filling_requests": 1e7, "group_leaders": "sticky"}
    if name == "small-pool":  # Only an open loop has a pool.
        troubled["arrival_rate_rps"] = 2 * FAULTLESS["throughput_rps"].iloc[0]
    runs = FAULTLESS.head(1).assign(
        **troubled, client_actors=1, warmup_s=0.1, compaction_cycle_s=9.0
    )
    change = fixes(runs)[name]
    assert change
    assert change.keys() <= FIELDS.keys()
    if "peak" in change:
        assert not fixes(runs.assign(tuned="clients"))[name]
    elif "repeats" not in change:
        load_suite("demo", ["clients=1000", *(f"{key}={value}" for key, value in change.items())])
        assert fixes(runs.assign(**change))[name] != change


@pytest.mark.system
def test_following_the_fixes_clears_the_warnings() -> None:
    settings = {"network_delay_ms": 40, "clients": 60, "warmup_s": 0.1, "duration_s": 0.5}
    found = fixes(pd.DataFrame([PROVENANCE | row(point(**settings))]))
    assert {"no-warmup", "too-short"} <= found.keys()
    settings |= {key: value for change in found.values() for key, value in change.items()}
    assert not fixes(pd.DataFrame([PROVENANCE | row(point(**settings))]))


def test_a_fix_that_the_sweep_already_includes_is_not_proposed() -> None:
    runs = sweep_of(protocol=["jpaxos"], lagging_replicas=["leave_behind", "wait"])
    runs = runs.assign(limited_by=["lagging follower", "CPU"])
    assert fixes(runs.head(1))["not-sustainable"] == {"lagging_replicas": "wait"}
    assert fixes(runs)["not-sustainable"] == {}
