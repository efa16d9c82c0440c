"""A folder with design advice gets the advice's report instead of a sweep's."""

from html import unescape
from pathlib import Path

import msgspec
import pytest

from dashboards import folder_report
from experiments.extras.advice.answer import of_designs_alone
from experiments.extras.advice.question import Question
from experiments.storage.side_files import ADVICE_FILE
from tests.support.results.folders import SMALL, write_results


@pytest.mark.system
def test_the_report_has_the_recommendation_and_its_tables(tmp_path: Path) -> None:
    advice = of_designs_alone(Question())
    write_results(tmp_path, SMALL)
    (tmp_path / ADVICE_FILE).write_bytes(msgspec.json.encode(advice))
    report = unescape(folder_report.render(tmp_path))
    assert f"<h1>{advice.sentence}</h1>" in report
    assert all(f"<h3>{table.title}</h3>" in report for table in advice.tables())


@pytest.mark.long
def test_damaged_advice_is_named_in_a_report_of_the_runs(tmp_path: Path) -> None:
    write_results(tmp_path, SMALL)
    (tmp_path / ADVICE_FILE).write_text("{")
    assert str(tmp_path / ADVICE_FILE) in folder_report.render(tmp_path)
