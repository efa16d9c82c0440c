"""A page is shown whole, or says what is missing, if its results change while it is built."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from flask import Flask

from dashboards.app import server
from dashboards.app.result_index import ResultIndex
from tests.support.page_content import texts
from tests.support.results.folders import write_results
from tests.support.results.result_set import runs_of


def damage(folder: Path) -> None:
    (folder / "runs.parquet").write_bytes(b"half a fi")


def replace(folder: Path) -> None:
    runs_of(("jpaxos",), clients=(7,), repeats=1).to_parquet(folder / "runs.parquet")


@pytest.mark.parametrize("change", [shutil.rmtree, damage, replace])
@pytest.mark.parametrize("address", ["/", "/runs", "/run"])
@pytest.mark.long
def test_results_may_change_after_each_step(
    address: str,
    change: Callable[[Path], None],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    runs = runs_of(clients=(1, 10), repeats=1)
    find, found = ResultIndex.path, 0

    def find_and_change(results: ResultIndex, name: str) -> Path:
        nonlocal found
        path = find(results, name)
        found += 1
        if found == step:
            change(path)
        return path

    monkeypatch.setattr(ResultIndex, "path", find_and_change)
    query = f"folder=one&run={runs['run_id'].iloc[0]}" if address == "/run" else ""
    step = 0
    while found >= step:  # In the last round nothing changes any more.
        step, found = step + 1, 0
        write_results(tmp_path / str(step) / "one", runs)
        with Flask("one request").app_context():
            shown = server._lay_out(server.PAGES[address], ResultIndex(tmp_path / str(step)), query)
        assert texts(shown)
    assert step > 1
    assert not caplog.records, "a stack trace was printed"
