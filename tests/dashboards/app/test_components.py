"""Shared components of pages: the help button, and alerts with warnings about runs."""

from dashboards.app.components import help_button, note, warnings_alert
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from tests.support.facts import numbers
from tests.support.page_content import texts
from tests.support.results.result_set import runs_of


def test_an_alert_has_one_message_for_all_runs_with_a_warning() -> None:
    found = check_results(runs_of(clients=(10,)).assign(warmup_s=0.0), NO_SUITE)
    text = texts(warnings_alert(found[found["rule"] == "no-warmup"]))
    assert numbers(text) == ["6", "0", "1"]
    assert text.count("--set warmup_s=") == 1


def test_without_warnings_there_is_no_alert() -> None:
    assert warnings_alert(check_results(runs_of(), NO_SUITE).head(0)) is None


def test_a_help_button_names_its_subject_and_holds_texts_and_components() -> None:
    shown = texts(help_button("the table", "First.", note("Second.")))
    assert shown.split(" | ") == ["Help on the table", "?", "First.", "Second."]
