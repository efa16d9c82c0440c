"""The form uses only the chosen load, and hides nothing that a suite or a link uses."""

from pathlib import Path
from typing import Any

import pytest

from dashboards.app.form import explanations, loads, size
from dashboards.app.form.fields import CASES, Entry
from dashboards.app.form.origins import EXAMPLE, Origin
from dashboards.app.form.review import Review, review
from dashboards.app.form_links import FormQuery
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.storage.history import History
from experiments.suite import parse

RATE = "arrival_rate_rps"
CLIENTS_IN_CASES = {"small": {"replicas": 3, "clients": 6}, "large": {"replicas": 5, "clients": 10}}


def origin_of(settings: dict[str, Any], **top_level: Any) -> Origin:
    base = {"backend": "simulation", "profile": "ethernet-10mbit", "protocol": ["jpaxos", "spaxos"]}
    return Origin("folder", "mine", parse({"name": "mine", "base": base | settings, **top_level}))


def edited(origin: Origin, root: Path, **entries: Entry) -> Review:
    return review(origin, origin.entries_with(entries), root)


def load_of(result: Review) -> dict[str, Any]:
    assert result.suite is not None, result.errors
    suite = result.suite.as_asked()
    given = {"load": suite.load, "peak": suite.peak}
    given |= {key: suite.values_of(key) for key in ("clients", RATE)}
    return {key: value for key, value in given.items() if value}


@pytest.mark.parametrize(
    ("settings", "top_level", "choice"),
    [
        ({}, {}, "clients"),
        ({"clients": [3, 6]}, {}, "clients"),
        ({}, {"peak": True}, "clients"),
        ({"clients": 3}, {"peak": True}, "clients"),
        ({}, {"cases": CLIENTS_IN_CASES}, "clients"),
        ({RATE: [100, 200]}, {}, "rates"),
        ({}, {"cases": {"open": {RATE: 100}, "closed": {}}}, "rates"),
        ({RATE: 100, "clients": 3}, {}, "pool"),
        ({RATE: 100}, {"peak": True}, "pool"),
        ({RATE: 100}, {"cases": CLIENTS_IN_CASES}, "pool"),
        ({}, {"load": "auto"}, "auto"),
        ({}, {"load": "auto", "peak": True, "reference_rate_rps": 50}, "auto"),
        ({RATE: [200, 100]}, {"load": "auto"}, "auto-rates"),
    ],
)
def test_every_kind_of_load_survives_the_form(
    settings: dict[str, Any], top_level: dict[str, Any], choice: str, tmp_path: Path
) -> None:
    origin = origin_of(settings, **top_level)
    assert origin.entries[loads.LOAD] == choice
    result = edited(origin, tmp_path, name="mine")
    assert result.suite.as_asked() == origin.suite


@pytest.mark.parametrize(
    ("choice", "load"),
    [
        ("auto", {"load": "auto"}),
        ("clients", {"clients": [3], "peak": True}),
        ("rates", {RATE: [550]}),
    ],
)
def test_only_the_chosen_load_is_used(choice: str, load: dict[str, Any], tmp_path: Path) -> None:
    typed = {"clients": "3", RATE: "550", "peak": "true"}
    assert load_of(edited(EXAMPLE, tmp_path, load=choice, **typed)) == load


def test_a_hidden_field_has_no_error_but_missing_rates_have(tmp_path: Path) -> None:
    assert edited(EXAMPLE, tmp_path, load="auto", clients="many").errors == {}
    assert edited(EXAMPLE, tmp_path, load="rates").errors.keys() == {RATE}
    assert edited(EXAMPLE, tmp_path, load="heavy").errors.keys() == {loads.LOAD}


@pytest.mark.parametrize(
    ("query", "load"),
    [
        ("", {"load": "auto"}),
        ("clients=5", {"clients": [5]}),
        ("clients=", {}),
        ("peak=true", {"peak": True}),
        ("arrival_rate_rps=550", {RATE: [550]}),
        ("arrival_rate_rps=550&clients=5", {RATE: [550], "clients": [5]}),
        ("set=clients=5", {"clients": [5]}),
        ("set=peak=True", {"peak": True}),
        ("set=arrival_rate_rps=550", {RATE: [550]}),
    ],
)
def test_a_link_that_names_a_load_replaces_the_automatic_default(
    query: str, load: dict[str, Any], tmp_path: Path
) -> None:
    link = FormQuery.parse(query)
    assert load_of(edited(link.origin(ResultIndex(tmp_path)), tmp_path, **link.entries)) == load


def test_automatic_load_and_clients_replace_each_other_also_in_cases(tmp_path: Path) -> None:
    origin = origin_of({}, cases=CLIENTS_IN_CASES)
    by_set = origin_of({}, load="auto", cases=origin.suite.without("clients").cases)
    chosen = edited(origin, tmp_path, name="mine", load="auto")
    assert chosen.suite.as_asked() == origin.with_changes({"load": "auto"}).suite == by_set.suite
    assert "clients in the cases" in " ".join(explanations.notes(origin, chosen))
    assert load_of(edited(by_set.with_changes({"clients": "5"}), tmp_path)) == {"clients": [5]}
    with pytest.raises(InputError, match="clients"):
        origin.with_changes({"load": "auto", "clients": "5"})


def test_the_setting_that_leaves_no_peak_has_the_error(tmp_path: Path) -> None:
    crash = "1 kill host leader"
    assert edited(EXAMPLE, tmp_path, load="auto", faults=crash).errors.keys() == {"faults"}
    assert not edited(EXAMPLE, tmp_path, faults=crash).errors  # As in a link without a load.
    assert edited(EXAMPLE, tmp_path, profile=[], network_delay_ms="1").errors.keys() == {"profile"}
    with_case = origin_of({}, cases={"crash": {"faults": crash}})
    assert edited(with_case, tmp_path, load="auto").errors.keys() == {CASES}
    assert edited(EXAMPLE, tmp_path, load="clients", faults=crash).errors == {}


@pytest.mark.parametrize(
    ("settings", "runs"),
    [({}, 13), ({"protocol": "jpaxos"}, 5), ({"replicas": [3, 5]}, 8), ({RATE: [100, 200]}, 6)],
)
def test_the_run_count_covers_the_peaks_and_their_rates(
    settings: dict[str, Any], runs: int
) -> None:
    suite = origin_of(settings, load="auto").suite
    assert explanations.runs_text(suite) == f"A search, then up to {runs} runs"
    assert len(EqualLoadPlan(suite, History()).forecast()) <= size.count_runs(suite)


def test_an_empty_field_says_what_automatic_load_does_with_it(tmp_path: Path) -> None:
    result = edited(EXAMPLE, tmp_path, window="4")
    assert "search" in explanations.reading(result, "duration_s").remark
    assert "keeps your values" in explanations.reading(result, loads.LOAD).remark
    assert "Not used" in explanations.reading(result, "loads_below_peak").remark
