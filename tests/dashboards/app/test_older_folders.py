"""The dashboard continues no folder of another release, and knows when one lacks runs."""

import shutil
from pathlib import Path

import pytest

from dashboards.app import activity, form_links, tasks
from dashboards.app.command_controls import preliminary
from dashboards.app.form.fields import NAME
from dashboards.app.form_links import FormQuery
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_list import SweepList
from experiments.errors import InputError
from tests import released
from tests.support.fake_real_hosts import fetch
from tests.support.page_content import texts

OF_1_2 = Path(released.__file__).with_name("results-cb668d37")

pytestmark = pytest.mark.system


@pytest.fixture
def results(tmp_path: Path) -> ResultIndex:
    shutil.copytree(OF_1_2, tmp_path / "old")
    results = ResultIndex(tmp_path)
    results.background.accepts_suites = True
    return results


def test_add_points_opens_the_form_for_a_new_folder(results: ResultIndex) -> None:
    query = FormQuery.parse(form_links.add_points_path(results, "old").partition("?")[2])
    assert (query.folder, NAME in query.entries) == ("old", False)


def test_an_interrupted_copy_is_stopped_and_offers_a_rerun(results: ResultIndex) -> None:
    (results.root / "old/settled.json").unlink()
    assert "Edit and rerun" in texts(preliminary(results, "old"))
    sweeps = SweepList(results)
    sweeps.summarize("old")
    assert [row.status for row in sweeps.rows(["old"])] == ["stopped"]
    with pytest.raises(InputError):
        tasks.task_of_folder("old", results.root)


def test_the_last_fetch_of_a_job_finishes_a_folder_with_a_mark(results: ResultIndex) -> None:
    (results.root / "old/.unfinished").touch()
    assert activity.unfinished_folders(results, []) == ["old"]
    fetch(OF_1_2, results.root / "old")
    assert activity.unfinished_folders(results, []) == []
