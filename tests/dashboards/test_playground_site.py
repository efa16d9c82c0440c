"""What `paxoscope site` writes."""

import gzip
import io
import json
import re
import shutil
import subprocess
import sys
import tarfile
from hashlib import sha256
from http.client import IncompleteRead
from pathlib import Path
from unittest import mock
from urllib.parse import unquote, urlsplit

import pytest
from typer.testing import CliRunner

from dashboards import playground_site
from dashboards.playground.lessons import LESSONS
from dashboards.playground.site import downloads, modules
from experiments.cli.app import app
from experiments.errors import InputError
from experiments.extras.teaching.exercises.catalogue import TUTORIAL
from tests.support.own_protocols import example


@pytest.fixture
def pyodide(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Write a folder with files of these names, whose hashes are the expected ones."""
    folder = tmp_path / "pyodide"
    folder.mkdir()
    packages = {
        name: {"file_name": f"{name}.whl", "sha256": sha256(f"{name}.whl".encode()).hexdigest()}
        for name in ("numpy", "msgspec")
    }
    (folder / "pyodide-lock.json").write_text(json.dumps({"info": {}, "packages": packages}))
    runtime = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip")
    for name in (*runtime, "numpy.whl", "msgspec.whl"):
        (folder / name).write_text(name)
    hashes = {name: downloads.integrity(name.encode()).partition("-")[2] for name in runtime}
    monkeypatch.setattr(downloads, "_PYODIDE_FILES", hashes)
    monkeypatch.setenv(downloads.FOLDER_VARIABLE, str(folder))
    return folder


@pytest.mark.long
def test_a_site_has_the_play_of_each_lesson(tmp_path: Path) -> None:
    playground_site.write(tmp_path)
    plays = {
        path.name.removesuffix(".json.gz"): json.loads(gzip.decompress(path.read_bytes()))
        for path in (tmp_path / "plays").iterdir()
    }
    assert plays.keys() == {lesson.key for lesson in LESSONS}
    unsafe = [
        play["protocol"] for each in plays.values() for play in each if play["safety"] != "ok"
    ]
    assert unsafe == ["careless_paxos"]


@pytest.mark.usefixtures("pyodide")
@pytest.mark.long
def test_an_offline_site_names_no_other_host_for_python(tmp_path: Path) -> None:
    playground_site.write(tmp_path / "site", offline=True)
    assert "jsdelivr" not in (tmp_path / "site" / "index.html").read_text()
    packed = (tmp_path / "site" / "pyodide" / "numpy.whl").read_bytes()
    assert gzip.decompress(packed) == b"numpy.whl"


def test_a_missing_file_of_pyodide_is_named(pyodide: Path, tmp_path: Path) -> None:
    (pyodide / "numpy.whl").unlink()
    with pytest.raises(InputError, match=r"pyodide: cannot read numpy\.whl: No such file"):
        playground_site.write(tmp_path / "site", offline=True)
    assert not (tmp_path / "site").exists()


@pytest.mark.parametrize("name", ["pyodide.asm.wasm", "numpy.whl", "pyodide-lock.json"])
def test_a_changed_file_of_pyodide_is_refused(pyodide: Path, tmp_path: Path, name: str) -> None:
    (pyodide / name).write_text("Something else.")
    with pytest.raises(InputError, match=re.escape(f"pyodide: {name} ")):
        playground_site.write(tmp_path / "site", offline=True)
    assert not (tmp_path / "site").exists()


def test_a_changed_download_is_refused(pyodide: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(downloads.FOLDER_VARIABLE)
    monkeypatch.setattr(downloads, "CODE_MIRROR", f"{pyodide.as_uri()}/")
    (pyodide / "lib").mkdir()
    (pyodide / "lib" / "codemirror.css").write_text("Something else.")
    with pytest.raises(InputError, match=r"codemirror\.css .*hash"):
        downloads.code_mirror()


def test_a_download_that_breaks_off_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(downloads.FOLDER_VARIABLE, raising=False)
    urlopen = mock.MagicMock()
    urlopen.return_value.__enter__.return_value.read.side_effect = IncompleteRead(b"half", 4)
    monkeypatch.setattr("urllib.request.urlopen", urlopen)
    with pytest.raises(InputError, match=r"cannot read lib/codemirror\.css"):
        downloads.code_mirror()


@pytest.mark.usefixtures("pyodide")
def test_a_site_that_loads_python_from_elsewhere_has_the_hashes_of_the_official_files() -> None:
    wheels = [
        name for name in downloads.hashes(downloads.read_lock(offline=False)) if ".whl" in name
    ]
    assert [name.split("-")[:2] for name in wheels] == [["msgspec", "0.20.0"], ["numpy", "2.4.6"]]


@pytest.mark.long
def test_the_modules_of_a_site_need_no_others(tmp_path: Path) -> None:
    with tarfile.open(fileobj=io.BytesIO(modules.archive())) as packed:
        packed.extractall(tmp_path, filter="data")
    code = (
        "import sys\n"
        "sys.modules['psutil'] = None\n"
        "import experiments.extras.teaching.exercises.paxos\n"
        "from experiments.extras.teaching.play_requests import answer_plays\n"
        "assert 'safety' in answer_plays('protocols=spaxos')\n"
        "import paxoscope.protocol\n"
        "tops = ('actors', 'experiments', 'paxoscope')\n"
        "ours = [each for each in sys.modules if each.split('.')[0] in tops]\n"
        "print(*{sys.modules[each].__file__ for each in ours}, sep='\\n')"
    )
    command = [sys.executable, "-c", code]
    shown = subprocess.run(command, cwd=tmp_path, capture_output=True, check=True, text=True)
    assert [path for path in shown.stdout.split() if not path.startswith(str(tmp_path))] == []


@pytest.mark.long
def test_a_site_includes_reports(root: Path, tmp_path: Path) -> None:
    options = ["site", str(tmp_path), "--results", str(root / "before")]
    assert CliRunner().invoke(app, options).exit_code == 0
    assert "<h1" in (tmp_path / "reports" / "before.html").read_text()
    assert 'href="reports/before.html"' in (tmp_path / "index.html").read_text()


@pytest.mark.long
def test_any_name_of_results_makes_a_link(root: Path, tmp_path: Path) -> None:
    shutil.copytree(root / "before", tmp_path / "run #1 50%")
    playground_site.write(tmp_path / "site", results=[tmp_path / "run #1 50%"])
    (link,) = re.findall('href="(reports/[^"]*)"', (tmp_path / "site/index.html").read_text())
    assert (tmp_path / "site" / unquote(urlsplit(link).path)).exists()


def test_two_reports_with_the_same_name_are_refused(root: Path, tmp_path: Path) -> None:
    shutil.copytree(root / "before", tmp_path / "before")
    with pytest.raises(InputError, match="another report has this name"):
        playground_site.write(tmp_path / "site", results=[root / "before", tmp_path / "before"])


@pytest.mark.long
def test_changed_code_has_another_address(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A browser may have the old file, and would keep the Python that it starts with it."""
    pages = []
    for code in (b"old", b"new"):
        monkeypatch.setattr(modules, "archive", lambda code=code: code)
        playground_site.write(tmp_path)
        pages += re.findall(r"paxoscope\.tar\.xz\?\w+", (tmp_path / "index.html").read_text())
    assert len({*pages}) == 2


def test_the_last_protocol_of_the_editor_comes_from_the_tutorial() -> None:
    assert TUTORIAL.source == example()


@pytest.mark.long
def test_the_worker_imports_only_modules_that_the_site_has(tmp_path: Path) -> None:
    """Otherwise Python does not start, which only the tests with Pyodide would notice."""
    playground_site.write(tmp_path)
    imported = re.findall(
        r"^from (experiments\S*) import", (tmp_path / "worker.js").read_text(), re.MULTILINE
    )
    assert imported
    assert set(imported) <= modules.needed().keys()
