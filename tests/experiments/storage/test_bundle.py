import hashlib
import json
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import msgspec
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from typer.testing import CliRunner, Result

import paxoscope
from actors.cluster.demand import Place
from actors.cluster.links import Link, Rate
from actors.protocols.types import NodeId
from dashboards import folder_report
from experiments.cli.app import app
from experiments.errors import InputError
from experiments.metrics.run_result import RunResult
from experiments.storage import bundle
from experiments.storage.notes import update_notes
from experiments.storage.store import ResultsWriter, read_suite
from experiments.storage.table_files import encode
from experiments.suite import RunConfig, Suite, expand
from experiments.suite.definition import Survey
from tests.support.fake_backend import FakeBackend, measured, use_fake_backends
from tests.support.fixed_runs import run_all
from tests.support.results.folders import contents_of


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
    (made / "messages" / "each.parquet").write_bytes(counts)
    (made / "scorecard.json").write_text("[]")
    (made / "kind.json").write_text('{"quick": true, "backend": null}')
    (made / "commands.txt").write_text(
        "paxoscope reproduce --quick\npaxoscope reproduce --quick --claim latency\n"
    )
    return made


def _write(folder: Path, out: Path | None = None) -> Path:
    return bundle.write(folder, out, write_report=folder_report.write).path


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
    names = set(_members(_write(folder)))
    run_ids = [path.stem for path in (folder / "a_suite" / "timeline").iterdir()]
    tables = ("timeline", "latency", "service", "counters", "events")
    assert names >= {
        f"reproduction/{name}"
        for name in (
            *("MANIFEST.sha256", "README.txt", "commands.txt", "kind.json"),
            "messages/each.parquet",
            *("report.html", "requirements.txt", "scorecard.json", "versions.json"),
            *("a_suite/suite.toml", "a_suite/runs.parquet", "b_suite/runs.parquet"),
            *(f"a_suite/{table}/{run_id}.parquet" for table in tables for run_id in run_ids),
        )
    }


@pytest.mark.system
def test_the_manifest_names_every_other_file_with_its_hash(folder: Path) -> None:
    members = _members(_write(folder))
    manifest = members.pop("reproduction/MANIFEST.sha256").decode()
    listed = [line.split("  ", 1) for line in manifest.splitlines()]
    assert {f"reproduction/{name}": digest for digest, name in listed} == {
        name: hashlib.sha256(content).hexdigest() for name, content in members.items()
    }


@pytest.mark.system
def test_bundling_a_folder_twice_gives_identical_bytes(folder: Path, tmp_path: Path) -> None:
    first = _write(folder).read_bytes()
    for path in folder.rglob("*"):
        path.touch()
    again = _write(folder, tmp_path / "other.tar.gz").read_bytes()
    assert again == first


def test_entries_are_sorted_and_contain_no_times_and_users(folder: Path) -> None:
    with tarfile.open(_write(folder)) as archive:
        members = archive.getmembers()
    assert [each.name for each in members] == sorted(each.name for each in members)
    assert {(each.mtime, each.uid, each.gid, each.uname, each.gname) for each in members} == {
        (0, 0, 0, "", "")
    }


def test_files_that_do_not_belong_to_the_reproduction_are_left_out(folder: Path) -> None:
    (folder / "notes.txt").write_text("mine")
    (folder / "a_suite" / "runs.parquet.new").write_text("half")
    names = _members(_write(folder, folder / "inside.tar.gz"))
    assert not [name for name in names if name.endswith((".new", "notes.txt", ".tar.gz"))]


def test_the_readme_says_how_to_repeat_the_reproduction(folder: Path) -> None:
    readme = _members(_write(folder))["reproduction/README.txt"].decode()
    again = (
        "\n  .venv/bin/pip install -c constraints.txt -e .\n"
        "  .venv/bin/paxoscope reproduce --quick\n"
        "  .venv/bin/paxoscope reproduce --quick --claim latency\n\n"
    )
    assert again in readme
    assert "  a_suite: 1 runs, ray\n" in readme
    assert "{" not in readme


def test_versions_come_from_the_runs(folder: Path) -> None:
    members = _members(_write(folder))
    versions = json.loads(members["reproduction/versions.json"])
    assert set(versions) == {"a_suite", "b_suite"}
    assert {"python_version", "ray_version", "commit", "os"} <= set(versions["a_suite"])


def test_requirements_are_only_the_packages_that_paxoscope_needs(folder: Path) -> None:
    lines = _members(_write(folder))["reproduction/requirements.txt"].decode().split()
    names = {line.partition("==")[0] for line in lines}
    assert {"numpy", "python-dateutil", "aiohttp"} <= names  # Direct, indirect, and of an extra.
    assert names.isdisjoint({"pytest", "ruff", "playwright"})


@pytest.mark.long
def test_an_unpacked_reproduction_can_be_continued(tmp_path: Path) -> None:
    """Finished runs are not repeated, and a reproduction of another kind is refused."""
    backends: list[FakeBackend] = []

    def backend(_: str | None) -> FakeBackend:
        backends.append(FakeBackend())
        return backends[-1]

    use_fake_backends(backend)
    quick = ("reproduce", "--quick", "--figure", "throughput_by_clients", "--out")
    assert _paxoscope(*quick, tmp_path / "here").exit_code == 0
    archive = _write(tmp_path / "here")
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


def test_the_command_prints_the_path_and_the_contents_of_the_bundle(folder: Path) -> None:
    result = _invoke(folder)
    assert (result.exit_code, result.stderr) == (0, "")
    first, *listed = result.stdout.splitlines()
    assert first == f"bundle: {folder}.tar.gz"
    packed = {name.split("/")[1] for name in _members(Path(f"{folder}.tar.gz"))}
    assert {line.split()[0].rstrip("/") for line in listed} == packed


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
    "name", ["runs.parquet", "suite.toml", "counters/*.parquet", "../messages/each.parquet"]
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
        _write(folder)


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
    members = _members(_write(folder / "a_suite"))
    assert members["a_suite/paper/figure.pdf"] == b"%PDF"
    assert {f"a_suite/{name}" for name in ("runs.parquet", "suite.toml")} <= {*members}
    assert b"paxoscope run suite.toml --out again" in members["a_suite/repeat.sh"]
    assert b"\nnumpy" in members["a_suite/source/requirements.txt"]
    assert "sh repeat.sh" in members["a_suite/README.txt"].decode()


@pytest.mark.long
def test_the_code_in_a_bundle_runs_without_an_installation(folder: Path, tmp_path: Path) -> None:
    subprocess.run(["tar", "-xf", _write(folder / "a_suite"), "-C", tmp_path], check=True)
    command = [sys.executable, "-m", "paxoscope", "--version"]
    source = tmp_path / "a_suite" / "source"
    subprocess.run(command, cwd=tmp_path, env={"PYTHONPATH": str(source)}, check=True)


def test_results_of_a_running_sweep_are_refused(folder: Path) -> None:
    (folder / "b_suite" / "runs.journal").touch()
    with pytest.raises(InputError, match="b_suite: a sweep is running or was killed; repeat `pax"):
        _write(folder / "b_suite")


# --- What stays on this machine -----------------------------------------------------------------

ADDRESSES = ("10.77.0.5", "lab-7.example.org", "2001:db8::7")
PRIVATE = (*ADDRESSES, "10.99.0.1", "/home/anna", "private note", "private title")


@pytest.fixture
def on_cluster(tmp_path: Path) -> Path:
    """Return results with addresses in their tables, survey, side file, report and error texts."""

    def behave(config: RunConfig) -> RunResult:
        if config.clients == 3:
            return RunResult.failed("/home/anna/mine.py: lost 10.99.0.1:80 and lab-7.example.org")
        places = {
            NodeId("replica", n): Place(f"{n:06}", each, 2) for n, each in enumerate(ADDRESSES)
        }
        layout = " ".join(f"{place.node_id}@{place.address}" for place in places.values())
        return measured(config).with_placement(config, places)._replace(layout=f"{layout}; ")

    links = tuple(
        Link(each, (host,), False, Rate(10.0 if host else 1.0), Rate(10.0), 0.1)
        for host, each in enumerate(ADDRESSES)
    )
    suite = Suite(
        name="mine",
        base={"duration_s": 0.2, "warmup_s": 0.1},
        axes={"clients": [1, 2, 3]},
        survey=Survey(can_pin=False, client_actors_max=1, links=links),
    )
    made = tmp_path / "here" / "mine"
    with ResultsWriter(made, suite) as results, FakeBackend(behave) as backend:
        run_all(suite, expand(suite), backend=backend, results=results)
    (made / "settled.json").write_bytes(msgspec.json.encode({"links": links}))
    update_notes(made, title="private title", note="private note")
    return made


def _texts(folder: Path) -> str:
    """Return all that the files of a folder say, also in compressed tables."""
    return "".join(
        str(pq.read_table(folder / name).to_pydict()) if name.endswith(".parquet") else str(content)
        for name, content in contents_of(folder).items()
        if not name.startswith("source/")
    )


@pytest.mark.system
def test_a_bundle_has_no_notes_addresses_or_home_folders_but_the_same_results(
    on_cluster: Path, tmp_path: Path
) -> None:
    report = folder_report.write(on_cluster).read_text()
    assert ADDRESSES[0] in report
    assert all(text in _texts(on_cluster) for text in PRIVATE)
    before = contents_of(on_cluster)
    subprocess.run(["tar", "-xf", _write(on_cluster), "-C", tmp_path], check=True)
    assert contents_of(on_cluster) == before
    unpacked = tmp_path / "mine"
    texts = _texts(unpacked)
    assert [text for text in (*PRIVATE, str(tmp_path)) if text in texts] == []

    subprocess.run(["sha256sum", "--quiet", "--check", bundle.MANIFEST], cwd=unpacked, check=True)
    assert paxoscope.load(unpacked).table().equals(paxoscope.load(on_cluster).table())
    surveyed = {link["address"] for link in read_suite(unpacked)["survey"]["links"]}
    assert len(surveyed) == len(ADDRESSES)
    assert set(paxoscope.measurements(unpacked, "placement")["address"]) == surveyed
    assert _paxoscope("report", unpacked).stderr == ""


@pytest.mark.parametrize(
    "name",
    [
        *("a_suite/paper/extra.txt", "a_suite/paper", "a_suite/suite.toml", "a_suite/settled.json"),
        *("a_suite/protocols.json", "a_suite/timeline", "b_suite", "commands.txt", "messages"),
    ],
)
def test_a_link_out_of_the_folder_is_refused(folder: Path, tmp_path: Path, name: str) -> None:
    link, outside = folder / name, tmp_path / "outside"
    link.parent.mkdir(exist_ok=True)
    if link.exists():
        link.rename(outside)
    else:
        outside.write_text("{}")
    link.symlink_to(outside)
    with pytest.raises(InputError, match=f"{name}.*leads out of the folder"):
        _write(folder / "a_suite" if name.startswith("a_suite") else folder)
    assert not list(tmp_path.rglob("*.tar.gz"))


@pytest.mark.system
def test_hidden_files_and_backups_beside_the_paper_are_left_out(folder: Path) -> None:
    paper = folder / "a_suite" / "paper"
    (paper / "paxoscope-backup").mkdir(parents=True)
    for name in (".env", "paxoscope-backup/results.tex", "results.tex"):
        (paper / name).write_text("mine")
    packed = [name for name in _members(_write(folder / "a_suite")) if "a_suite/paper/" in name]
    assert packed == ["a_suite/paper/results.tex"]
