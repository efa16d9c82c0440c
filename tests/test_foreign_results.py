"""Reading results runs no code that they name, and needs none of the files that they name."""

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

import paxoscope
from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from dashboards.app import server
from dashboards.app.result_index import ResultIndex
from experiments.cli.app import app
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.question import Question
from experiments.storage.side_files import ADVICE_FILE
from experiments.suite import Suite
from tests.support.command import run
from tests.support.page_content import texts
from tests.support.results.folders import write_results
from tests.support.results.result_set import at_peak, counters_of, runs_of

if TYPE_CHECKING:
    from playwright.sync_api import Browser

MARKER = "HAS_RUN"
_MARK = f"open({MARKER!r}, 'a').write(__file__)\n"
_FILES = {
    "their_protocol.py": "from actors.protocols.jpaxos.replica import PROTOCOL\nPROTOCOL\n",
    "their_service.py": "from actors.services.null import SERVICE\nSERVICE\n",
    "their_system.py": "from actors.systems.etcd import SYSTEM\nSYSTEM\n",
}
NAMED = {
    "protocol": {"protocol": "their_protocol"},
    "module": {"protocol": "their_protocol:PROTOCOL"},
    "service": {"protocol": "pigpaxos", "service": "their_service"},
    "system": {"protocol": "their_system"},
    "program": {"protocol": "etcd", "protocol_options": "program=./their_program"},
    "trace": {"protocol": "pigpaxos", "service": "kv", "kv_trace": "/their/trace.csv"},
}
"""The settings that name a file, by the name of the result folder that has them."""
FOLDERS = [*NAMED, "precision", "advice"]


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with result folders, and with the code that they name."""
    root = tmp_path_factory.mktemp("theirs")
    for name, settings in NAMED.items():
        runs = at_peak(runs_of(("jpaxos",), clients=(10, 100), repeats=1))
        suite = Suite(name="synthetic", base={**settings}, axes={"clients": [10, 100]})
        write_results(root / name, runs.assign(**settings), suite, counters=counters_of(runs))
    precise = replace(suite, precision=5, base={"protocol": "their_protocol"})
    simulated = runs.assign(protocol="their_protocol", backend="simulation", precision=5.0)
    write_results(root / "precision", simulated, precise, counters=counters_of(runs))
    shutil.copytree(root / "service", root / "advice")
    advice = Advice.computed(Question())
    question = replace(advice.question, settings={"service": "their_service"})
    stored = msgspec.json.encode(replace(advice, question=question))
    (root / "advice" / ADVICE_FILE).write_bytes(stored)
    for name, source in _FILES.items():
        (root / name).write_text(_MARK + source)
    (root / "their_program").write_text(f"#!/bin/sh\necho $0 >> {MARKER}\n")
    (root / "their_program").chmod(0o755)
    return root


@pytest.fixture
def theirs(original: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Work in a copy of that folder. Afterwards, assert that none of its code has run."""
    root = shutil.copytree(original, tmp_path / "theirs")
    monkeypatch.chdir(root)
    for extensions in (PROTOCOLS, SERVICES, SYSTEMS):
        monkeypatch.setattr(extensions, "_imported", {})
    yield root
    assert not (root / MARKER).exists(), (root / MARKER).read_text()


@pytest.fixture(params=["beside the files", "without the files"])
def root(request: pytest.FixtureRequest, theirs: Path) -> Path:
    if request.param == "without the files":
        for path in theirs.glob("their_*"):
            path.unlink()
    return theirs


def succeeds(*arguments: str) -> str:
    result = CliRunner().invoke(app, arguments, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def test_a_file_is_imported_only_where_that_is_allowed(theirs: Path) -> None:
    for extensions in (PROTOCOLS, SERVICES, SYSTEMS):
        name = f"their_{extensions.noun}"
        for spelling in (name, f"{name}:{extensions.noun.upper()}"):
            with pytest.raises(LookupError):
                extensions.find(spelling)
        with importing_users_code(), ThreadPoolExecutor() as thread:
            assert isinstance(thread.submit(extensions.find, name).exception(), LookupError)
        assert not (theirs / MARKER).exists()
        with importing_users_code():
            found = extensions.find(name)
        assert extensions.find(name) is found
        (theirs / MARKER).unlink()


@pytest.mark.system
@pytest.mark.usefixtures("root")
@pytest.mark.parametrize("name", FOLDERS)
def test_reports_and_comparisons(name: str) -> None:
    succeeds("report", name)
    assert not re.search("could not be drawn|LookupError", Path(name, "report.html").read_text())
    succeeds("compare", name, name)


@pytest.mark.system
@pytest.mark.usefixtures("theirs")
def test_the_list_names_the_files() -> None:
    for listed in (succeeds("list"), succeeds("list", "--all")):
        assert all(name in listed for name in _FILES)


@pytest.mark.system
@pytest.mark.usefixtures("theirs")
def test_calibration_asks_before_it_simulates_a_service() -> None:
    result = CliRunner().invoke(app, ["calibrate", "service"])
    assert result.exit_code == 2
    assert "--set service=their_service" in result.stderr


@pytest.mark.long
@pytest.mark.usefixtures("root")
@pytest.mark.parametrize("name", FOLDERS)
def test_the_python_api(name: str) -> None:
    results = paxoscope.load(name)
    assert all([repr(results), results.findings, results.methods(), results.latex_table()])
    assert all(len(table) for table in (results.table(), results.points, paxoscope.runs(name)))
    assert "severity" in results.warnings
    assert len(paxoscope.measurements(name, "counters"))
    assert all(results.figure(figure).layout for figure in results.figures)
    assert results.report().is_file()
    assert paxoscope.compare(name, results)


@pytest.mark.long
@pytest.mark.usefixtures("theirs", "browser")
@pytest.mark.parametrize("name", ["protocol", "service", "system"])
def test_figures_papers_and_bundles(name: str) -> None:
    protocol = paxoscope.runs(name)["protocol"].iloc[0]
    succeeds("figure", name, "throughput_by_clients", "--where", f"protocol={protocol}")
    succeeds("paper", name)
    succeeds("bundle", name)


@pytest.mark.long
@pytest.mark.usefixtures("theirs")
def test_a_site_with_reports() -> None:
    succeeds("site", "site", *(f"--results={name}" for name in FOLDERS))


def addresses(name: str) -> list[str]:
    """Return the address of each page that shows a folder. The last is "Edit and rerun"."""
    run_id = paxoscope.runs(name)["run_id"].iloc[0]
    queries = [f"folder={name}", f"folder={name}&baseline={name}", f"folder={name}&run={run_id}"]
    paths = ["/", "/", "/run"]
    of_folder = [f"{path}?{query}" for path, query in zip(paths, queries, strict=True)]
    return [*of_folder, f"/runs?folder={name}", f"/start?folder={name}"]


@pytest.mark.long
@pytest.mark.parametrize("name", FOLDERS)
def test_pages_and_downloads(root: Path, name: str) -> None:
    results = ResultIndex(root)
    results.background.accepts_suites = True
    dashboard = server.create(results).server
    for address in [*server.PAGES, *addresses(name)]:
        path, _, query = address.partition("?")
        with dashboard.test_request_context():
            assert "LookupError" not in texts(server.PAGES[path].layout(results, query))
    client = dashboard.test_client()
    for path in (f"/report/{name}", f"/table.csv?folder={name}", "/activity", "/activity/sweeps"):
        assert client.get(path).status_code == 200
    assert client.post("/activity/start", json={"name": name}).status_code != 200
    assert results.background.running is None


@pytest.mark.long
def test_pages_with_their_callbacks_in_a_browser(theirs: Path, browser: Browser) -> None:
    from tests.dashboards.app.browsing import open_site

    with open_site(browser, theirs) as site:
        site.results.background.accepts_suites = True
        for name in ("protocol", "service", "system"):
            for address in addresses(name):
                path, _, query = address.partition("?")
                page = site.open(path, **dict(pair.split("=") for pair in query.split("&")))
                page.wait_for_function(
                    "() => document.querySelector('#page')?.innerText"
                    " && !document.querySelector('[data-dash-is-loading]')"
                )


@pytest.mark.system
@pytest.mark.parametrize("as_module", [True, False])
def test_no_file_of_the_working_folder_stands_in_for_a_module(
    theirs: Path, as_module: bool
) -> None:
    """Libraries try to import optional modules, which would be found even at the end of the path.

    With `-m`, Python imports `runpy` and its dependencies before any of our code can run.
    """
    script = "import runpy, sys; print(*sys.modules)"
    of_python = subprocess.check_output([sys.executable, "-c", script], text=True).split()
    optional = ("numexpr", "bottleneck", "orjson", "cython", "winreg", "org", "pandas", "actors")
    for name in {*sys.stdlib_module_names, *optional} - {*of_python}:
        (theirs / f"{name}.py").write_text(_MARK)
    command = [str(Path(sys.executable).with_name("paxoscope"))]
    program = [sys.executable, "-m", "paxoscope"] if as_module else command
    ended = run("report", "service", program=program, folder=theirs)
    assert (ended.code, ended.err) == (0, "")
