"""A warning never advises a setting that is in force already."""

import re

import pandas as pd
import pytest

from experiments.analysis import result_checks
from experiments.analysis.result_checks import RULES, check_results, group_by_rule
from experiments.analysis.rule import LIMITING_SETTING
from experiments.form.fields import FIELDS
from experiments.suite.run_config import RunConfig
from tests.experiments.analysis.test_result_checks import FAULTLESS
from tests.laws.drawn import Draw, brief, row
from tests.support.simulated import point

PROVENANCE = {"commit": "", "paxoscope_version": "0", "ray_version": "0"}
ADVISED = [
    (name, setting.name, setting.value)
    for name, rule in RULES.items()
    for setting in rule.settings
    if rule.severity != "error" and setting.name in RunConfig.__struct_fields__
]


def test_advice_is_new(draw: Draw) -> None:
    run = PROVENANCE | row(point(**brief(draw)))
    for summary in group_by_rule(check_results(pd.DataFrame([run]))):
        assert summary.rule.advice
        for setting, value in re.findall(r"--set (\w+)=([\w-]+)", summary.rule.advice):
            assert str(run.get(setting)).removesuffix(".0") != value, summary.name


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(("name", "setting", "value"), ADVISED)
def test_no_rule_advises_what_is_in_force(
    name: str, setting: str, value: int | str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Drawn settings seldom meet both a rule and its advice. So here the rule finds all runs."""
    always = RULES[name]._replace(finds=lambda runs: runs["run_id"] != "")
    monkeypatch.setattr(result_checks, "RULES", {name: always})
    runs = FAULTLESS.head(1).assign(**{setting: value})
    (summary,) = group_by_rule(check_results(runs))
    assert f"--set {setting}={value}" not in summary.rule.advice


@pytest.mark.parametrize("name", RULES)
def test_a_rule_declares_every_value_that_it_advises(name: str) -> None:
    """Placeholders are in capitals, and `auto` leaves the value to a search."""
    for value in re.findall(r"--set \w+=([\w-]+)", RULES[name].remedy):
        assert value.isupper() or value == "auto"


@pytest.mark.parametrize("name", RULES)
def test_a_rule_declares_every_setting_that_its_remedy_names(name: str) -> None:
    rule = RULES[name]
    named = set(re.findall(r"--set (\w+)=", rule.remedy)) | set(re.findall("--(peak)", rule.remedy))
    assert named <= rule.remedy_sets.keys() <= {*FIELDS, LIMITING_SETTING}
