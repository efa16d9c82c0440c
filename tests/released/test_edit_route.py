"""Scripts written for 0.7.0 post to the dashboard's `edit` route without `previous`."""

import shutil
from pathlib import Path

import pytest

from dashboards.app import server
from dashboards.app.result_index import ResultIndex
from experiments.storage.notes import Notes, read_notes


@pytest.mark.parametrize(
    ("field", "left"), [("note", Notes(title="LAN")), ("title", Notes(note="outdated"))]
)
def test_an_empty_text_clears_only_its_field(tmp_path: Path, field: str, left: Notes) -> None:
    folder = shutil.copytree(Path(__file__).parent / "results-1f90a603", tmp_path / "sweep")
    client = server.create(ResultIndex(tmp_path)).server.test_client()
    for texts in ({"title": "LAN", "note": "outdated"}, {field: ""}):
        assert client.post("/activity/sweeps/edit", json={"name": "sweep", **texts}).json == {}
    assert read_notes(folder) == left
