import hashlib
import json
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import pyarrow as pa
import pytest
from typer.testing import CliRunner, Result

from experiments.cli.app import app
from experiments.errors import InputError
from experiments.runner.sweep import run_all
from experiments.storage import bundle
from experiments.storage.store import ResultsWriter
from experiments.storage.table_files import encode
from experiments.suite import Suite, expand
from tests.support.fake_backend import FakeBackend, use_fake_backends


@pytest.fixture
def folder(tmp_path: Path, original: Path) -> Path:
    """Return a copy of the small reproduction."""
    return shutil.copytree(original, tmp_path / "reproduction")


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a small reproduction: two suites with one run each, and the other files."""
    made = tmp_path_factory.mktemp("bundle") / "reproduction"
    for name in ("b_suite", "a_suite"):
        suite = Suite(name=name, base={"duration_s": 0.2, "warmup_s": 0.1})
        with ResultsWriter(made / name, suite) as results, FakeBackend() as backend:
            run_all(suite, expand(suite), backend=backend, results=results)
    (made / "messages").mkdir()
    counts = encode(pa.table({"messages": [1]}))
    (made / "messages" / "counts.parquet").write_bytes(counts)
    (made / "scorecard.json").write_text("[]")
    (made / "report.html").write_text("<html>")
    (made / "kind.json").write_text('{"quick": true, "backend": null}')
    (made / "commands.txt").write_text(
        "paxoscope reproduce --quick\npaxoscope reproduce --quick --claim latency\n"
    )
    return made


def _members(archive: Path) -> dict[str, bytes]:
    with tarfile.open(archive) as opened:
        return {each.name: _content(opened, each) for each in opened.getmembers()}


def _content(opened: tarfile.TarFile, member: tarfile.TarInfo) -> bytes:
    file = opened.extractfile(member)
    assert file is not None
    return file.read()


def _invoke(*arguments: object) -> Result:
    return _paxoscope("bundle", *arguments)


def _paxoscope(*arguments: object) -> Result:
    return CliRunner(env={"COLUMNS": "200"}).invoke(app, [*map(str, arguments)])


@pytest.mark.system
def test_a_bundle_contains_all_tables_and_their_documentation(folder: Path) -> None:
    names = set(_members(bundle.write(folder)))
    run_ids = [path.stem for path in (folder / "a_suite" / "timeline").iterdir()]
    tables = ("timeline", "latency", "service", "counters", "events")
    assert names >= {
        f"reproduction/{name}"
        for name in (
            *("MANIFEST.sha256", "README.txt", "commands.txt", "kind.json"),
            "messages/counts.parquet",
            *("report.html", "requirements.txt", "scorecard.json", "versions.json"),
            *("a_suite/suite.toml", "a_suite/runs.parquet", "b_suite/runs.parquet"),
            *(f"a_suite/{table}/{run_id}.parquet" for table in tables for run_id in run_ids),
        )
    }


@pytest.mark.system
def test_the_manifest_names_every_other_file_with_its_hash(folder: Path) -> None:
    members = _members(bundle.write(folder))
    manifest = members.pop("reproduction/MANIFEST.sha256").decode()
    listed = [line.split("  ", 1) for line in manifest.splitlines()]
    assert {f"reproduction/{name}": digest for digest, name in listed} == {
        name: hashlib.sha256(content).hexdigest() for name, content in members.items()
    }


@pytest.mark.system
def test_bundling_a_folder_twice_gives_identical_bytes(folder: Path, tmp_path: Path) -> None:
    first = bundle.write(folder).read_bytes()
    for path in folder.rglob("*"):
        path.touch()
    again = bundle.write(folder, tmp_path / "other.tar.gz").read_bytes()
    assert again == first


def test_entries_are_sorted_and_contain_no_times_and_users(folder: Path) -> None:
    with tarfile.open(bundle.write(folder)) as archive:
        members = archive.getmembers()
    assert [each.name for each in members] == sorted(each.name for each in members)
    assert {(each.mtime, each.uid, each.gid, each.uname, each.gname) for each in members} == {
        (0, 0, 0, "", "")
    }


def test_files_that_do_not_belong_to_the_reproduction_are_left_out(folder: Path) -> None:
    (folder / "notes.txt").write_text("mine")
    (folder / "a_suite" / "runs.parquet.new").write_text("half")
    names = _members(bundle.write(folder, folder / "inside.tar.gz"))
    assert not [name for name in names if name.endswith((".new", "notes.txt", ".tar.gz"))]


def test_the_readme_says_how_to_repeat_the_reproduction(folder: Path) -> None:
    readme = _members(bundle.write(folder))["reproduction/README.txt"].decode()
    again = (
        "\n  .venv/bin/pip install -c constraints.txt -e .\n"
        "  .venv/bin/paxoscope reproduce --quick\n"
        "  .venv/bin/paxoscope reproduce --quick --claim latency\n\n"
    )
    assert again in readme
    assert "  a_suite: 1 runs, ray\n" in readme
    assert "{" not in readme


def test_versions_come_from_the_runs(folder: Path) -> None:
    members = _members(bundle.write(folder))
    versions = json.loads(members["reproduction/versions.json"])
    assert set(versions) == {"a_suite", "b_suite"}
    assert {"python_version", "ray_version", "commit", "os"} <= set(versions["a_suite"])
    assert b"\nnumpy==" in members["reproduction/requirements.txt"]


@pytest.mark.long
def test_an_unpacked_reproduction_can_be_continued(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Finished runs are not repeated, and a reproduction of another kind is refused."""
    backends: list[FakeBackend] = []

    def backend(_: str | None) -> FakeBackend:
        backends.append(FakeBackend())
        return backends[-1]

    use_fake_backends(monkeypatch, backend)
    quick = ("reproduce", "--quick", "--figure", "throughput_by_clients", "--out")
    assert _paxoscope(*quick, tmp_path / "here").exit_code == 0
    archive = bundle.write(tmp_path / "here")
    (tmp_path / "elsewhere").mkdir()
    subprocess.run(["tar", "-xf", archive, "-C", tmp_path / "elsewhere"], check=True)
    ran = [backend.ran for backend in backends]
    unpacked = tmp_path / "elsewhere" / "here"
    again = _paxoscope(*quick, unpacked)
    assert again.exit_code == 0, again.output
    assert [backend.ran for backend in backends] == ran
    full = _paxoscope("reproduce", "--figure", "throughput_by_clients", "--out", unpacked)
    assert full.exit_code == 2
    assert "holds a reproduction of another kind" in full.stderr


def test_the_command_prints_the_path_of_the_bundle(folder: Path) -> None:
    result = _invoke(folder)
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout == f"bundle: {folder}.tar.gz\n"
    assert Path(f"{folder}.tar.gz").is_file()


def test_a_bundle_is_written_to_the_given_path(folder: Path, tmp_path: Path) -> None:
    assert _invoke(folder, "--out", tmp_path / "x.tar.gz").exit_code == 0
    assert "x/report.html" not in _members(tmp_path / "x.tar.gz")
    assert "reproduction/report.html" in _members(tmp_path / "x.tar.gz")


def test_a_folder_that_is_not_a_finished_reproduction_is_refused(folder: Path) -> None:
    (folder / "scorecard.json").unlink()
    result = _invoke(folder)
    reason = "no scorecard.json here; bundle a result folder, or what `paxoscope reproduce` made"
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr == f"paxoscope: {folder}: {reason}\n"


@pytest.mark.parametrize(
    "name", ["runs.parquet", "suite.toml", "counters/*.parquet", "../messages/counts.parquet"]
)
def test_damaged_files_are_named_and_not_bundled(folder: Path, name: str) -> None:
    (path,) = (folder / "a_suite").glob(name)
    content = path.read_bytes()
    path.write_bytes(content[:30] + bytes([content[30] ^ 1]) + content[31:])
    result = _invoke(folder)
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr.startswith(f"paxoscope: {path.resolve()}: cannot be read: damaged")
    assert result.stderr.count("\n") == 1
    assert not Path(f"{folder}.tar.gz").exists()


def test_an_unfinished_reproduction_is_refused(folder: Path) -> None:
    (folder / "b_suite" / "runs.journal").touch()
    with pytest.raises(InputError, match="b_suite: a sweep is running or was killed; repeat"):
        bundle.write(folder)


def test_a_folder_is_no_name_for_a_bundle(folder: Path, tmp_path: Path) -> None:
    result = _invoke(folder, "--out", tmp_path)
    right = f"must name a file, such as {tmp_path}/reproduction.tar.gz"
    assert result.stderr == f"paxoscope: --out {tmp_path}: {right}\n"


def test_an_archive_that_cannot_be_written_is_reported(folder: Path, tmp_path: Path) -> None:
    result = _invoke(folder, "--out", tmp_path / "nowhere" / "x.tar.gz")
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr.count("\n") == 1
    assert "No such file or directory" in result.stderr


# --- A result folder ----------------------------------------------------------------------------


@pytest.mark.system
def test_a_bundle_of_results_has_the_code_and_one_command_that_repeats_them(folder: Path) -> None:
    (folder / "a_suite" / "paper").mkdir()
    (folder / "a_suite" / "paper" / "figure.pdf").write_bytes(b"%PDF")
    members = _members(bundle.write(folder / "a_suite"))
    assert members["a_suite/paper/figure.pdf"] == b"%PDF"
    assert {f"a_suite/{name}" for name in ("runs.parquet", "suite.toml")} <= {*members}
    assert b"paxoscope run suite.toml --out again" in members["a_suite/repeat.sh"]
    assert b"\nnumpy" in members["a_suite/source/requirements.txt"]
    assert "sh repeat.sh" in members["a_suite/README.txt"].decode()


@pytest.mark.long
def test_the_code_in_a_bundle_runs_without_an_installation(folder: Path, tmp_path: Path) -> None:
    subprocess.run(["tar", "-xf", bundle.write(folder / "a_suite"), "-C", tmp_path], check=True)
    command = [sys.executable, "-m", "paxoscope", "--version"]
    source = tmp_path / "a_suite" / "source"
    subprocess.run(command, cwd=tmp_path, env={"PYTHONPATH": str(source)}, check=True)


def test_results_of_a_running_sweep_are_refused(folder: Path) -> None:
    (folder / "b_suite" / "runs.journal").touch()
    with pytest.raises(InputError, match="b_suite: a sweep is running or was killed; repeat `pax"):
        bundle.write(folder / "b_suite")
