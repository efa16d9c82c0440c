"""Shared components of pages: alerts with warnings about runs."""

import pandas as pd

from dashboards.app.components import warnings_alert
from experiments.analysis.result_checks import COLUMNS
from tests.support.page_content import texts


def alert_text(*words: str) -> str:
    rows = [(str(number), "no-warmup", "warning", each) for number, each in enumerate(words)]
    return texts(warnings_alert(pd.DataFrame([(*row, "") for row in rows], columns=list(COLUMNS))))


def test_different_warnings_of_several_runs_show_one_example() -> None:
    text = alert_text("0 s of warm-up", "1 s of warm-up")
    assert "0 s of warm-up. This is one of 2 runs" in text


def test_equal_warnings_of_several_runs_are_shown_once() -> None:
    assert "0 s of warm-up. This is one of 2 runs" in alert_text("0 s of warm-up", "0 s of warm-up")


def test_a_warning_about_one_run_has_no_count() -> None:
    assert alert_text("0 s of warm-up").startswith("Warnings | 0 s of warm-up. ")


def test_without_warnings_there_is_no_alert() -> None:
    assert warnings_alert(pd.DataFrame(columns=list(COLUMNS))) is None
