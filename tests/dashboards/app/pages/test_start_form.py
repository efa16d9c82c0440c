"""What the server does with the requests of the form, and with the links that open it."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
from flask.testing import FlaskClient
from msgspec.structs import replace

from dashboards.app import activity, form_links, server, server_pipe, tasks
from dashboards.app.components import warnings_alert
from dashboards.app.form import origins, size
from dashboards.app.form.fields import Entry
from dashboards.app.form.origins import EXAMPLE
from dashboards.app.form.review import ready_to_start, review
from dashboards.app.form_links import FormQuery
from dashboards.app.result_index import ResultIndex
from experiments.analysis.warnings.result_checks import group_by_rule
from experiments.storage import read_notes, read_suite
from experiments.storage.store import SUITE_FILE, ResultsWriter
from experiments.suite import built_in_suites, expand, load_suite
from experiments.suite.subjects import QUESTIONS
from tests.support.page_content import links, texts
from tests.support.pages.dashboard_server import PUBLIC
from tests.support.records import mark_unfinished


@pytest.fixture
def results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ResultIndex]:
    """Return an empty root whose commands only wait until they are stopped."""
    monkeypatch.setattr(server_pipe, "PROGRAM", "input()")
    results = ResultIndex(tmp_path / "results")
    results.background.accepts_suites = True
    yield results
    results.background.close()


@pytest.fixture
def finished(results: ResultIndex, root: Path) -> Path:
    return shutil.copytree(root / "before", results.root / "mine")


def start_request(client: FlaskClient, query: str = "", **changes: Entry) -> dict[str, Any]:
    """Return what a browser posts when the button that starts the sweep is clicked."""
    callbacks = client.get("/_dash-dependencies").get_json()
    output = next(each["output"] for each in callbacks if "form-refusal" in each["output"])
    entries = EXAMPLE.entries_with({"clients": "3, 6, 12, 24", **changes})
    ids = [{"entry": key} for key in entries]
    return {
        "output": output,
        "outputs": [
            dict(zip(("id", "property"), each.split("."), strict=True))
            for each in output.strip(".").split("...")
        ],
        "inputs": [{"id": "form-start", "property": "n_clicks", "value": 1}],
        "changedPropIds": ["form-start.n_clicks"],
        "state": [
            {"id": "form-origin", "property": "data", "value": query},
            [{"id": each, "property": "id", "value": each} for each in ids],
            [{"id": each, "property": "value", "value": entries[each["entry"]]} for each in ids],
        ],
    }


def post(client: FlaskClient, request: dict[str, Any], **options: Any) -> Any:
    return client.post("/_dash-update-component", json=request, **options)


def opened(results: ResultIndex, address: str) -> Any:
    """Return the review of the form that a link opens."""
    query = FormQuery.parse(urlsplit(address).query)
    origin = query.origin(results)
    return review(origin, origin.entries_with(query.entries), results.root)


def test_a_sweep_of_the_form_is_stored_in_its_folder_and_can_be_resumed(
    results: ResultIndex,
) -> None:
    client = server.create(results).server.test_client()
    answer = post(client, start_request(client, name="my thesis", replicas="3, 5"))
    assert answer.get_json()["response"]["address"]["href"] == "/?folder=my+thesis"
    suite_file = results.root / "my thesis" / SUITE_FILE
    assert load_suite(str(suite_file)).axes["replicas"] == [3, 5]
    task = results.background.running
    assert task is not None
    assert task.arguments == ("run", str(suite_file))

    post(client, start_request(client, name="second"))
    assert not (results.root / "second").exists(), "one sweep runs at a time"
    results.background.close()
    assert activity.resume(results) == task
    results.background.stop(task.folder)
    assert "Resume" in texts(server.PAGES["/"].layout(results, "folder=my+thesis"))
    assert client.post("/activity/start", json={"name": task.folder}).status_code == 200


def test_adding_points_keeps_the_description_and_the_finished_runs(
    results: ResultIndex, finished: Path
) -> None:
    with ResultsWriter(
        finished, replace(load_suite(str(finished / SUITE_FILE)), description="Why")
    ):
        pass
    address = form_links.add_points_path(results, "mine")
    suite, destination = ready_to_start(opened(results, f"{address}&clients=10,+30,+100"))
    assert (suite.description, destination.folder) == ("Why", "mine")
    assert len({run.run_id for run in expand(suite)} - destination.finished_ids) == 2


def test_a_default_is_a_value_to_which_points_can_be_added(results: ResultIndex) -> None:
    with ResultsWriter(results.root / "leader_failure", load_suite("leader_failure")):
        pass
    origin = origins.stored(results.root / "leader_failure", "leader_failure")
    for hosts, is_continued in (("3, 5", True), ("5, 7", False)):
        entries = origin.entries_with({"name": "leader_failure", "replicas": hosts})
        destination = review(origin, entries, results.root).destination
        assert bool(destination and destination.continued) == is_continued


def test_a_sweep_that_gains_its_reruns_points_keeps_its_description_and_no_parent(
    results: ResultIndex, finished: Path
) -> None:
    suite = load_suite(str(finished / SUITE_FILE))
    with ResultsWriter(finished, replace(suite, description="Why")):
        pass
    rerun = shutil.copytree(finished, results.root / "rerun")
    with ResultsWriter(
        rerun, load_suite(str(rerun / SUITE_FILE), ["clients=[10,30,100]", "description="])
    ):
        pass
    suite, destination = ready_to_start(opened(results, "/start?folder=rerun&name=mine"))
    activity.start_suite(results, suite, destination.folder, parent="rerun")
    assert (read_suite(finished)["description"], read_notes(finished).parent) == ("Why", "")


def test_the_server_starts_nothing_that_the_form_would_refuse(results: ResultIndex) -> None:
    client = server.create(results).server.test_client()
    refused: list[dict[str, Entry]] = [
        {"name": "../outside"},
        {"name": tasks.REPRODUCTION},
        {"protocol": ["os:PROTOCOL"]},
        {"protocol": ["etcd"], "protocol_options": "program=/bin/true"},
        {"kv_trace": "trace.csv"},
        {"repeats": "1000"},
        {"backend": ["ray"], "duration_s": "1 h"},
    ]
    for changes in refused:
        assert "was not started" in post(client, start_request(client, **changes)).text, changes
    for query in (f"suite={built_in_suites()['demo']}", "folder=..", "set=service=os:SERVICE"):
        assert "was not started" in post(client, start_request(client, query)).text, query
    assert results.background.running is None
    assert not list(results.root.parent.iterdir())


@pytest.mark.parametrize("protocol", ["os:PROTOCOL", "ra:ft"])
def test_a_stored_suite_that_names_code_is_not_resumed(protocol: str, results: ResultIndex) -> None:
    (results.root / "theirs").mkdir(parents=True)
    suite = f'name = "theirs"\n[base]\nprotocol = "{protocol}"\n'
    (results.root / "theirs" / SUITE_FILE).write_text(suite)
    client = server.create(results).server.test_client()
    assert client.post("/activity/start", json={"name": "theirs"}).status_code == 400


@pytest.mark.system
def test_the_form_exists_only_on_loopback(results: ResultIndex, finished: Path) -> None:
    local = server.create(results).server.test_client()
    request = start_request(local)
    assert post(local, request, headers={"Host": "example.invalid"}).status_code == 400
    as_form = {"data": json.dumps(request), "content_type": "text/plain"}
    assert local.post("/_dash-update-component", **as_form).status_code >= 400

    public = server.create(results, PUBLIC).server
    assert "form-" not in public.test_client().get("/_dash-dependencies").text
    assert post(public.test_client(), request).status_code >= 400
    assert "Start the sweep" not in texts(server.PAGES["/start"].layout(results, ""))
    assert form_links.change_button(results, finished.name) == []
    with public.app_context():
        assert links(warnings_alert(results.warnings([finished.name]))) == {}
    assert results.background.running is None


def test_a_finished_sweep_is_run_again_in_a_new_folder_or_repeated_in_its_own(
    results: ResultIndex, finished: Path
) -> None:
    buttons = links(form_links.change_button(results, finished.name))
    before = load_suite(str(finished / SUITE_FILE))
    again, new_folder = ready_to_start(opened(results, *buttons["Edit and rerun"]))
    assert list(again.points()) == list(before.points())
    assert not (results.root / new_folder.folder).exists()
    more_repeats = form_links.change_address(results, finished.name, {"repeats": 3})
    more, same_folder = ready_to_start(opened(results, more_repeats))
    assert same_folder.folder == finished.name
    missing = size.missing_runs(more, same_folder)
    assert {run.repeat for run in missing} == {1, 2}
    mark_unfinished(finished)
    assert form_links.change_button(results, finished.name) == []


def test_a_warning_links_to_the_form_with_its_fix_applied(
    results: ResultIndex, finished: Path
) -> None:
    warnings = results.warnings([finished.name])
    too_short = warnings[warnings["rule"] == "too-short"]
    with server.create(results).server.app_context():
        ((address,),) = links(warnings_alert(too_short)).values()
        others = [each for found in links(warnings_alert(warnings)).values() for each in found]
    suite, _ = ready_to_start(opened(results, address))
    (summary,) = group_by_rule(too_short)
    assert suite.base["duration_s"] == summary.fix.change["duration_s"]
    for other in others:
        assert opened(results, other).errors == {}
        assert "Changes to mine" in texts(
            server.PAGES["/start"].layout(results, urlsplit(other).query)
        )


def test_the_form_says_that_earlier_runs_of_a_folder_are_left_out(
    results: ResultIndex, finished: Path
) -> None:
    assert "earlier settings" not in texts(server.PAGES["/start"].layout(results, "folder=mine"))
    narrowed = load_suite(str(finished / SUITE_FILE), ["clients=10"])
    with ResultsWriter(finished, narrowed) as writer:
        writer.ask(expand(narrowed))
        assert "earlier settings" in texts(server.PAGES["/start"].layout(results, "folder=mine"))


def test_the_page_lists_every_built_in_suite_by_its_description(results: ResultIndex) -> None:
    found = links(server.PAGES["/start"].layout(results, ""))
    for name in built_in_suites():
        summary = load_suite(name).description.split("\n")[0]
        (addresses,) = (each for text, each in found.items() if text.startswith(summary))
        assert FormQuery(suite=name).address in addresses


def test_the_page_opens_with_nine_questions_unless_a_link_fills_in_the_form(
    results: ResultIndex,
) -> None:
    def first_links(query: str) -> list[str]:
        return [each[0] for each in links(server.PAGES["/start"].layout(results, query)).values()][
            :9
        ]

    questions = [FormQuery(suite=name).address for name in QUESTIONS.names]
    assert first_links("") == questions
    assert not set(first_links("suite=wan")) & set(questions)
