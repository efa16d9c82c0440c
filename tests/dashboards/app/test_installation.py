"""A new user's installation works: without our pinned versions, and without a checkout."""

import os
import re
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Browser, Page, expect

import paxoscope
from dashboards.app import manual
from dashboards.app.server import PAGES
from tests.dashboards.app.browsing import TRACES
from tests.docs.pages import example
from tests.support.command import Command
from tests.support.pages.dashboard_server import with_token

ROOT = Path(__file__).parents[3]
DEMO = "results/demo"


def execute(*command: str | Path, folder: Path) -> str:
    """Return the output of a command that succeeds."""
    alone = os.environ | {"PYTHONPATH": ""}  # It may lead to the checkout.
    done = subprocess.run(
        command, cwd=folder, env=alone, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.strip()


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a git repository with this code in its only commit."""
    clone = tmp_path_factory.mktemp("clone")
    for package in ("actors", "dashboards", "docs", "experiments", "paxoscope"):
        shutil.copytree(ROOT / package, clone / package, ignore=shutil.ignore_patterns("*.pyc"))
    for file in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / file, clone)
    execute("git", "init", "--quiet", folder=clone)
    execute("git", "add", ".", folder=clone)
    who = ("-c", "user.name=x", "-c", "user.email=x@example.org")
    execute("git", *who, "commit", "--quiet", "--message", "x", folder=clone)
    return clone


@pytest.fixture(scope="module")
def wheel(clone: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("dist")
    execute(sys.executable, "-m", "pip", "wheel", "--no-deps", clone, folder=folder)
    (wheel,) = folder.iterdir()
    return wheel


@pytest.fixture(scope="module")
def home(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with a new environment, in which the wheel and all it needs are installed."""
    home = tmp_path_factory.mktemp("home")
    execute(sys.executable, "-m", "venv", "--without-pip", "new", folder=home)
    pip(home, "install", wheel)
    return home


def pip(home: Path, *arguments: str | Path) -> None:
    # Bytecode of packages that are never imported would take half of the time.
    quick = ("--no-compile",) if arguments[0] == "install" else ()
    command = (sys.executable, "-m", "pip", "--python", "new/bin/python", *arguments, *quick)
    execute(*command, folder=home)


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    """Open a page. At the end, assert that the browser has reported no error."""
    page = browser.new_page()
    errors: list[str] = []
    page.on("console", lambda said: errors.append(said.text) if said.type == "error" else None)
    page.on("pageerror", lambda error: errors.append(str(error)))
    yield page
    page.close()
    assert errors == []


@pytest.mark.system
def test_a_wheel_has_every_file_and_runs_alone(wheel: Path, clone: Path, tmp_path: Path) -> None:
    files = execute("git", "ls-files", "*/*", ":!docs", folder=clone).splitlines()
    of_manual = {name for name in manual.files() if (clone / name).is_file()}
    with zipfile.ZipFile(wheel) as archive:
        names = [name for name in archive.namelist() if ".dist-info/" not in name]
        assert {name.split("/share/paxoscope/")[-1] for name in names} == {*files, *of_manual}
        archive.extractall(tmp_path)
    assert "demo" in execute(sys.executable, "-m", "paxoscope", "list", folder=tmp_path)


@pytest.mark.long
def test_a_wheel_runs_the_demo_and_shows_every_page(home: Path, page: Page) -> None:
    small = ("case=this machine", "clients=10", "duration_s=0.5")
    settings = [word for each in small for word in ("--set", each)]
    execute("new/bin/paxoscope", "run", "demo", *settings, folder=home)
    page.goto((home / DEMO / "report.html").as_uri())
    expect(page.locator(TRACES).first).to_be_visible()

    run = {"folder": "demo", "run": paxoscope.runs(home / DEMO)["run_id"].iloc[0]}
    dashboard = Command("dashboard", "--port=0", program=["new/bin/paxoscope"], folder=home)
    try:
        address = dashboard.read_until("dashboard: ").split()[-1].rstrip("/")
        page.goto(with_token(f"{address}{manual.PATH}"))
        expect(page.get_by_role("heading", level=1)).to_contain_text("manual")
        for path in PAGES:
            page.goto(f"{address}{path}?{urlencode(run) if path == '/run' else ''}")
            expect(page.locator("#page")).to_have_text(re.compile(r"\w+ \w+"))
            expect(page.get_by_text("cannot be shown")).to_have_count(0)
            if path in ("/", "/runs", "/run"):
                expect(page.locator(TRACES).first).to_be_visible()
    finally:
        dashboard.kill()


SCRIPT = """
from pathlib import Path

import numpy as np

import paxoscope


def peak_rps(results: paxoscope.Results) -> float:
    return float(results.points["throughput_rps"].max())


try:
    results = paxoscope.run("demo", clients=np.logspace(0, 2, 3), backend="simulation", peak=True)
except (paxoscope.InputError, paxoscope.RunFailed) as error:
    raise SystemExit(error.exit_code) from error
report: Path = results.report()
sentence: str = results.findings.sentence
compared: paxoscope.Comparison = paxoscope.compare("results/before", results)
seeds: list[int] = [case.seed for case in paxoscope.check("chain.py", seeds=range(9)).failures]
"""
MISTAKES = (
    "paxoscope.run('demo', parallel='all')",
    "paxoscope.run('demo', clients=None)",
    "paxoscope.lode('results/demo')",
    "results.findings.sentence + 1",
    "paxoscope.check().cases.upper()",
    "paxoscope.protocol.NodeId('leader', 0)",
)


@pytest.mark.long
def test_mypy_accepts_programs_that_use_the_wheel_and_finds_their_mistakes(home: Path) -> None:
    """The protocols of the tutorials are among these programs."""
    folder = home / "typed"
    folder.mkdir()
    right = f"import paxoscope.protocol\n{SCRIPT}"
    (folder / "script.py").write_text(right + "\n".join(MISTAKES))
    headings = {
        "add_a_protocol": "Add a protocol",
        "survive_crashes": "Make a protocol survive crashes",
        "take_turns": "Write a leaderless protocol",
    }
    for name, heading in headings.items():
        (folder / f"{name}.py").write_text(example(heading))
    python = f"--python-executable={home}/new/bin/python"
    checked = subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", python, "."],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": ""},
        capture_output=True,
        text=True,
        check=False,
    )
    first = len(right.splitlines()) + 1
    wrong = {f"script.py:{first + number}" for number in range(len(MISTAKES))}
    assert {*re.findall(r"^(\S+): error", checked.stdout, re.MULTILINE)} == wrong, checked.stdout


@pytest.mark.long
def test_runs_of_an_installation_from_git_name_its_commit(home: Path, clone: Path) -> None:
    pip(home, "install", "--no-deps", "--force-reinstall", f"git+file://{clone}")
    program = "from experiments.storage import environment; print(environment.commit())"
    named = execute("new/bin/python", "-c", program, folder=home)
    assert named == execute("git", "rev-parse", "HEAD", folder=clone)
