"""The sweep list: what it shows, and who may edit, delete and restore which folders."""

import errno
import json
import shutil
import time
from pathlib import Path
from typing import Any

import pytest
from flask.testing import FlaskClient

from dashboards.app import server, server_pipe, tasks
from dashboards.app.form import destination, origins
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_routes import PATH
from experiments.storage import progress_file, store, trash
from experiments.storage.journal import Journal
from experiments.storage.notes import LENGTHS_MAX, NOTES_FILE, Notes, read_notes
from experiments.text.headline import headline_of
from experiments.text.summary import SUMMARY_FILE
from tests.support.page_content import graphs, texts
from tests.support.pages.dashboard_server import PUBLIC
from tests.support.records import mark_unfinished


@pytest.fixture
def results(root: Path, tmp_path: Path) -> ResultIndex:
    without_summaries = shutil.ignore_patterns(".*")
    return ResultIndex(shutil.copytree(root, tmp_path / "results", ignore=without_summaries))


@pytest.fixture
def client(results: ResultIndex) -> FlaskClient:
    return server.create(results).server.test_client()


def post(client: FlaskClient, action: str, **body: object) -> Any:
    return client.post(f"{PATH}/{action}", json=body).json


def listed(client: FlaskClient) -> dict[str, Any]:
    return {row["name"]: row for row in client.get(PATH).get_json()["sweeps"]}


def files(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.system
def test_a_summary_of_release_1_1_is_computed_again_for_its_outline(
    results: ResultIndex, client: FlaskClient
) -> None:
    folder = results.root / "before"
    statuses = [(folder / name).stat() for name in (store.RUNS_FILE, store.SUITE_FILE)]
    stamp = " ".join(["1.1.0", *(f"{each.st_mtime_ns}:{each.st_size}" for each in statuses)])
    (folder / SUMMARY_FILE).write_text(json.dumps({"stamp": stamp, "runs": 4}))
    assert listed(client)["before"]["is_pending"]
    (row,) = post(client, "summarize", names=["before"], like="after")["sweeps"]
    assert (row["distance"], bool(row["likeness"])) == (0, True)
    (row,) = post(client, "summarize", names=["before"], like="../results/after")["sweeps"]
    assert not row["likeness"], "only a listed sweep is read"


@pytest.mark.system
def test_a_summary_is_computed_once_and_holds_until_the_runs_change(
    results: ResultIndex, client: FlaskClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert all(row["is_pending"] for row in listed(client).values())
    post(client, "summarize", names=["before", "broken"])
    assert listed(client)["broken"]["status"] == "unreadable"
    sweep = results.sweep("before")

    monkeypatch.delattr(store, "all_runs")  # The list must read no run table.
    restarted = server.create(ResultIndex(results.root)).server.test_client()
    row = listed(restarted)["before"]
    assert (row["varied"], row["where"], row["runs"]) == ("protocol, clients", "simulated", 4)
    assert row["answer"] == headline_of(sweep, sweep.table()).answer
    (results.root / "before" / store.RUNS_FILE).touch()
    assert listed(restarted)["before"]["is_pending"]


def test_a_sweep_that_was_stopped_before_its_first_run_can_be_deleted(
    results: ResultIndex, client: FlaskClient
) -> None:
    (results.root / "after" / store.RUNS_FILE).unlink()
    mark_unfinished(results.root / "after")
    assert listed(client)["after"]["status"] == "stopped"
    assert "id" in post(client, "delete", name="after")


@pytest.mark.system
def test_an_edit_changes_only_the_notes(results: ResultIndex, client: FlaskClient) -> None:
    before, sweep = files(results.root), results.sweep("before")
    assert post(client, "edit", name="before", title=" A\n title ", note="<i>é</i>") == {}
    assert "error" in post(client, "edit", name="before", note="x" * (LENGTHS_MAX["note"] + 1))
    assert "error" in post(client, "edit", name="before", title=7)
    assert (sweep.description[0], listed(client)["before"]["note"]) == ("A title", "<i>é</i>")
    (results.root / "before" / NOTES_FILE).unlink()
    assert files(results.root) == before


def test_stale_edits_of_different_fields_merge_and_those_of_one_field_are_refused(
    results: ResultIndex, client: FlaskClient
) -> None:
    stale = {"name": "before", "previous": {"title": "", "note": ""}}
    assert post(client, "edit", **stale, note="first") == {}
    assert post(client, "edit", **stale, note="first") == {}, "a retry is no conflict"
    refused = post(client, "edit", **stale, title="refused", note="second")
    assert refused["saved"] == {"note": "first"}
    assert post(client, "edit", **stale, title="LAN", note="") == {}
    assert read_notes(results.root / "before") == Notes("LAN", "first")


def test_a_page_clears_only_a_note_that_it_has_shown(client: FlaskClient) -> None:
    post(client, "edit", name="before", note="first")
    post(client, "edit", name="before", title="LAN", note="", previous={"note": ""})
    assert listed(client)["before"]["note"] == "first"
    post(client, "edit", name="before", note="", previous={"note": "first"})
    assert listed(client)["before"]["note"] == ""


def test_a_deleted_sweep_is_reported_as_gone_and_is_restored_unchanged(
    results: ResultIndex, client: FlaskClient
) -> None:
    before, origin = files(results.root), origins.stored(results.root / "before", "before")
    deleted = post(client, "delete", name="before")
    assert "before" not in listed(client)
    assert destination.free_name(origin, origin.suite, results.root) != "before"
    for path in ("/", "/runs"):
        page = server.PAGES[path].layout(results, "folder=before&folders=before")
        assert "Restore" in texts(page)
        assert not graphs(page)
    (results.root / "before").mkdir()
    assert "error" in post(client, "restore", **deleted), "its name is taken"
    (results.root / "before").rmdir()
    assert post(client, "restore", **deleted) == {}
    assert files(results.root) == before


def test_a_running_sweep_is_not_deleted(
    results: ResultIndex, client: FlaskClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    with Journal(results.root / "before"):  # As a sweep in a terminal holds it.
        assert "running" in post(client, "delete", name="before")["error"]
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")
    results.background.start(tasks.stored_task("after", results.root))
    try:
        assert "running" in post(client, "delete", name="after")["error"]
    finally:
        results.background.close()
    assert not trash.contents(results.root)


def test_a_sweep_is_not_deleted_while_another_runs_inside_it(
    results: ResultIndex, client: FlaskClient
) -> None:
    nested = shutil.copytree(results.root / "after", results.root / "before/more/retry")
    with Journal(nested):
        assert "before/more/retry" in post(client, "delete", name="before")["error"]
    for age_s, answer in ((0, "error"), (60, "id")):  # Between two suites, and then killed.
        progress = progress_file.Progress(
            suite="s", runs=2, ended=1, failed=0, remaining_s=1, updated_at_s=time.time() - age_s
        )
        progress_file.write(nested, progress)
        assert answer in post(client, "delete", name="before")


@pytest.mark.parametrize("step", ["replace", "rename"])
def test_a_failed_deletion_leaves_nothing_in_the_trash(
    results: ResultIndex, client: FlaskClient, monkeypatch: pytest.MonkeyPatch, step: str
) -> None:
    def fail(*_: object) -> None:
        raise OSError(errno.EXDEV, "Invalid cross-device link")

    before = files(results.root)
    monkeypatch.setattr(Path, step, fail)
    assert "error" in post(client, "delete", name="before")
    assert not list((results.root / trash.TRASH_FOLDER).iterdir())
    assert files(results.root) == before


def test_nothing_moves_into_or_out_of_the_root(results: ResultIndex, tmp_path: Path) -> None:
    outside = shutil.copytree(results.root / "before", tmp_path / "outside")
    (results.root / "link").symlink_to(outside)
    client = server.create(ResultIndex(results.root, follows_links=True)).server.test_client()
    deleted = post(client, "delete", name="after")
    trash_folder = results.root / trash.TRASH_FOLDER
    (trash_folder / deleted["id"] / ".origin.json").write_text('"../after"')
    before = files(tmp_path)
    assert "error" in post(client, "restore", **deleted)
    for name in ("", ".", "../outside", str(outside), "link", "before/latency", ".trash"):
        assert "error" in post(client, "delete", name=name), name
    assert files(tmp_path) == before
    shutil.rmtree(trash_folder)
    trash_folder.symlink_to(outside)
    assert "error" in post(client, "delete", name="before")


@pytest.mark.system
def test_changes_are_protected_like_starting_a_sweep(
    results: ResultIndex, client: FlaskClient
) -> None:
    body = {"name": "before", "title": "mine", **post(client, "delete", name="after")}
    public = server.create(ResultIndex(results.root), PUBLIC).server.test_client()
    before = files(results.root)
    for address in (f"{PATH}/edit", f"{PATH}/delete", f"{PATH}/restore"):
        assert public.post(address, json=body).status_code == 400
        assert client.post(address, json=body, headers={"Via": "proxy"}).status_code == 400
        assert client.post(address, data=body).status_code == 415
    assert post(public, "summarize", names=["before"])["sweeps"][0]["runs"] == 4
    assert files(results.root) == before
