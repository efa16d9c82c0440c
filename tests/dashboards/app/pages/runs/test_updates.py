"""The page of runs learns of new runs from their files, also if it never saw their sweep."""

from pathlib import Path
from typing import Any

import pytest
from dash import no_update
from dash.exceptions import PreventUpdate

from dashboards.app.pages.runs import controls, updates
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from tests.support.results.folders import write_results
from tests.support.results.result_set import runs_of


@pytest.mark.system
def test_only_the_parts_that_new_runs_change_are_replaced(tmp_path: Path) -> None:
    write_results(tmp_path / "one", runs_of(clients=(10, 100)))
    results = ResultIndex(tmp_path)
    known = updates.run_stamps(results)
    offered = controls.options(results, RunsState(("one",)))

    def changed() -> dict[str, Any]:
        parts = updates.changed_parts(results, known, ["one"], {}, offered)
        return {key: part for key, part in parts.items() if part is not no_update}

    with pytest.raises(PreventUpdate):
        changed()
    write_results(tmp_path / "other", runs_of(clients=(10,)))
    assert changed().keys() == {"stamps", "folders"}
    runs_of(clients=(10, 100), repeats=4).to_parquet(tmp_path / "one" / "runs.parquet")
    assert [row["repeats"] for row in changed()["rows"]] == [4] * 4
    assert "controls" not in changed(), "a click on the percentile would be undone"
    runs_of(("jpaxos",), clients=(10,)).to_parquet(tmp_path / "one" / "runs.parquet")
    assert "controls" in changed()
