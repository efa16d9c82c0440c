"""Only the code that began a folder adds runs to it."""

import os
import shutil
import sys
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

import paxoscope
from experiments import __version__
from experiments.cli import tune
from experiments.cli.app import app
from experiments.errors import InputError
from experiments.metrics.run_result import RunResult
from experiments.runner.preparation import prepare_sweep
from experiments.storage import store
from experiments.storage.notes import read_notes, update_notes
from experiments.storage.record import Code
from experiments.suite import load_suite
from experiments.terminal import Terminal
from tests import released
from tests.support.fake_real_hosts import FakeRealHosts, fetch, served
from tests.support.records import lose_record, mark_unfinished, pretend_edit, pretend_release

HERE = Path(released.__file__).parent
GRID = {"load": "", "clients": [4], "protocol": "jpaxos", "duration_s": 0.2, "warmup_s": 0.1}


@pytest.fixture
def hosts(tmp_path: Path) -> FakeRealHosts:
    hosts = FakeRealHosts(tmp_path / "r")
    hosts.run(**GRID)
    return hosts


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*.*")}


def names_beside(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.parent.iterdir())


def test_the_finished_suite_of_another_release_is_only_shown(hosts, capsys) -> None:
    pretend_release(hosts.folder, "0.9.0")
    before = files_in(hosts.folder)
    assert hosts.run(**GRID, description="Another title")
    assert not hosts.ran
    assert files_in(hosts.folder) == before
    assert "0.9.0" in capsys.readouterr().err


def test_anything_else_sets_the_folder_aside_as_the_baseline(hosts) -> None:
    pretend_release(hosts.folder, "0.9.0")
    before = files_in(hosts.folder)
    hosts.run(**GRID | {"clients": [4, 5]})
    assert sorted(config.clients for config in hosts.ran) == [4, 5]
    assert files_in(hosts.folder.with_name("r-0.9.0")) == before
    assert read_notes(hosts.folder).parent == "r-0.9.0"
    assert store.code_of(hosts.folder) == Code.installed()


@pytest.mark.system
@pytest.mark.parametrize("state", ["edited", "interrupted", "failed"])
def test_the_same_suite_is_measured_anew_unless_its_answer_stands(hosts, state: str) -> None:
    if state == "failed":
        hosts.behave = lambda _: RunResult.failed("lost")
        hosts.run(**GRID | {"clients": [5]})
        hosts.behave = served
    if state == "interrupted":
        mark_unfinished(hosts.folder)
    (pretend_edit if state == "edited" else pretend_release)(hosts.folder)
    assert hosts.run(**GRID | {"clients": [5 if state == "failed" else 4]})
    assert len(hosts.ran) == 1
    assert len(names_beside(hosts.folder)) == 2


@pytest.mark.system
def test_each_edit_gets_a_free_name_and_reruns_keep_their_baseline(hosts) -> None:
    rerun = shutil.copytree(hosts.folder, hosts.folder.with_name("rerun"))
    update_notes(rerun, parent="r")
    for _ in range(2):
        pretend_edit(hosts.folder)
        hosts.run(**GRID)
    assert names_beside(hosts.folder) == ["r", f"r-{__version__}", f"r-{__version__}-2", "rerun"]
    assert read_notes(rerun).parent == f"r-{__version__}"


def test_a_release_name_cannot_lead_out_of_the_parent_folder(hosts) -> None:
    pretend_release(hosts.folder, "/../../x")
    hosts.run(**GRID, repeats=2)
    assert names_beside(hosts.folder) == ["r", "r-earlier"]


@pytest.mark.parametrize("obstacle", ["current folder", "link", "writer", "other suite"])
def test_a_folder_that_cannot_move_is_refused(hosts, monkeypatch, tmp_path, obstacle) -> None:
    pretend_edit(hosts.folder)
    before, folder, settings = files_in(hosts.folder), hosts.folder, GRID
    if obstacle == "current folder":
        monkeypatch.chdir(folder)
    if obstacle == "link":
        hosts.folder = tmp_path / "link"
        hosts.folder.symlink_to(folder)
    if obstacle == "other suite":
        settings = GRID | {"name": "other"}
    with ExitStack() as locks:
        if obstacle == "writer":
            store.lock(folder, locks)
        with pytest.raises(InputError) as refusal:
            hosts.run(**settings)
    assert "\n" not in str(refusal.value)
    assert files_in(folder) == before


@pytest.mark.parametrize("held", ["trace", "regions", "suite", "link", "module", "sweep"])
@pytest.mark.system
def test_a_folder_with_an_input_or_another_sweep_stays_and_the_file_is_named(
    hosts, monkeypatch, tmp_path, held: str
) -> None:
    monkeypatch.chdir(tmp_path)
    pretend_release(hosts.folder)
    name, suite, settings = "r/input.csv", "real_hosts", GRID | {"repeats": 2}
    if held in ("trace", "link"):
        Path(name).write_text("op,key,size\nput,a,10\nget,a,0\n")
        if held == "link":
            Path(name := "link.csv").symlink_to("r/input.csv")
        settings |= {"service": "kv", "request_bytes": 100, "kv_trace": name}
    elif held == "regions":  # Its values replace its path when the suite is read.
        Path(name).write_text("from,a,b,c\na,0,9,9\nb,9,0,9\nc,9,9,0\n")
        Path(suite := "real_hosts.toml").write_text(f'[base]\nregions = "{name}"')
    elif held == "suite":
        Path(name := (suite := "r/real_hosts.toml")).write_text("[base]\nreplicas = 3")
    elif held == "module":
        Path(name := "r/mine.py").touch()
        monkeypatch.setitem(sys.modules, "mine", SimpleNamespace(__file__=name))
    else:
        shutil.copytree(HERE / "results-format-2", "r/old/inner")
        name = "r/old/inner/runs.parquet"
    before = files_in(hosts.folder)
    with pytest.raises(InputError, match=name):
        hosts.run(suite, **settings)
    assert files_in(hosts.folder) == before


@pytest.mark.parametrize("first_has", ["moved it", "begun", "finished"])
@pytest.mark.system
def test_the_second_of_two_commands_does_not_move_the_new_folder(hosts, first_has: str) -> None:
    pretend_release(hosts.folder)
    first, second = (
        prepare_sweep("real_hosts", hosts.folder, None, GRID | {"seed": n}) for n in (2, 3)
    )
    judged_by_second = second.other_program()
    with ExitStack() as first_command:
        if first_has == "finished":
            hosts.run(**GRID, seed=2)
        else:
            first.other_program().resolve(Terminal())
        if first_has == "begun":
            first_command.enter_context(store.ResultsWriter(hosts.folder, first.suite))
        before = names_beside(hosts.folder)
        with pytest.raises(store.FolderInUse):
            second.claim_folder(Terminal(), judged_by_second)
    assert names_beside(hosts.folder) == before


@pytest.mark.system
def test_a_folder_is_renamed_while_it_is_locked(hosts, monkeypatch) -> None:
    def rename(folder: Path, target: Path) -> None:
        with pytest.raises(store.FolderInUse), ExitStack() as locks:
            store.lock(folder, locks)
        os.rename(folder, target)

    pretend_release(hosts.folder)
    monkeypatch.setattr(Path, "rename", rename)
    assert hosts.run(**GRID, seed=2)
    assert names_beside(hosts.folder) == ["r", "r-0.9.0"]


def test_a_dry_run_names_the_new_path_and_moves_nothing(hosts) -> None:
    pretend_edit(hosts.folder)
    suite = str(hosts.folder / store.SUITE_FILE)
    arguments = ["run", suite, "--out", str(hosts.folder), "--dry-run", "--address", "local"]
    output = CliRunner(env={"COLUMNS": "500"}).invoke(app, arguments).output
    assert f"r-{__version__}" in output
    assert "1 run" in output
    assert names_beside(hosts.folder) == ["r"]


def test_no_writer_adds_to_a_folder_without_a_record(hosts) -> None:
    lose_record(hosts.folder)
    with pytest.raises(InputError), store.ResultsWriter(hosts.folder, load_suite("real_hosts")):
        pass


@pytest.mark.system
@pytest.mark.parametrize("name", sorted(each.parent.name for each in HERE.glob("*/runs.parquet")))
@pytest.mark.sampled(every=4)
def test_a_released_folder_runs_nothing_and_is_left_as_it_is(name, monkeypatch, tmp_path) -> None:
    hosts = FakeRealHosts(shutil.copytree(HERE / name, tmp_path / "r"))
    monkeypatch.chdir(shutil.copytree(HERE / "program", tmp_path / "program"))
    results = hosts.run(str(hosts.folder / store.SUITE_FILE))
    assert not hosts.ran
    assert results.table().equals(paxoscope.load(HERE / name).table())
    assert files_in(hosts.folder) == files_in(HERE / name)


@pytest.mark.system
def test_tune_follows_the_same_rule(tmp_path) -> None:
    hosts = FakeRealHosts(tmp_path / "r")
    options = {"p99_ms": 500, "out": hosts.folder, "address": "local"}
    tune.run("real_hosts", GRID | {"window": [1, 2, 4]}, trials=2, **options)
    pretend_release(hosts.folder)
    for trials, runs in ((2, 0), (3, 3)):
        hosts.ran.clear()
        assert tune.run("real_hosts", GRID | {"window": [1, 2, 4]}, trials=trials, **options) == 0
        assert len(hosts.ran) == runs


@pytest.mark.system
def test_fetching_compares_the_job_with_the_folder_and_not_with_this_code(hosts, tmp_path) -> None:
    pretend_release(hosts.folder, "0.9.0")
    for _ in ("into a new folder", "into that folder"):
        fetch(hosts.folder, tmp_path / "home")
        assert store.code_of(tmp_path / "home").release == "0.9.0"
    pretend_release(hosts.folder, "0.9.1")
    fetch(hosts.folder, tmp_path / "home")
    assert store.code_of(tmp_path / "home").release == "0.9.1"
    assert store.code_of(tmp_path / "home-0.9.0").release == "0.9.0"


@pytest.mark.system
@pytest.mark.parametrize("name", ["results-cb668d37", "results-842ce57e"])
def test_a_job_without_a_record_is_fetched_whole(name: str, tmp_path: Path) -> None:
    fetch(HERE / name, tmp_path / "home")
    fetched, of_job = paxoscope.load(tmp_path / "home"), paxoscope.load(HERE / name)
    assert fetched.is_complete
    assert fetched.table(by_load=True).equals(of_job.table(by_load=True))
