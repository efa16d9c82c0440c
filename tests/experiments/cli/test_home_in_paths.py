"""Every path that a user gives expands `~`, also where no shell has done so."""

from pathlib import Path
from typing import Any

import pytest
import typer

import paxoscope
from experiments.cli.app import app
from experiments.suite import load_suite

SUITE = '[base]\nbackend = "simulation"\nnetwork_delay_ms = 1\nwarmup_s = 0.1\nduration_s = 0.1\n'


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a new home folder with a suite, and work in a folder below it."""
    (tmp_path / "work").mkdir()
    (tmp_path / "tiny.toml").write_text(SUITE)
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def test_every_path_of_every_command_expands_the_home_folder(home: Path) -> None:
    root: Any = typer.main.get_command(app)
    checked = 0
    for name, command in root.commands.items():
        for parameter in command.params:
            if "Path" not in str(parameter.type_descriptor.annotation):
                continue
            context = typer.Context(command)
            is_list = parameter.multiple or parameter.nargs == -1
            value = parameter.process_value(context, ["~/x"] if is_list else "~/x")
            assert (list(value) if is_list else [value]) == [home / "x"], (name, parameter.name)
            checked += 1
    assert checked > 20


@pytest.mark.long
def test_the_python_api_expands_the_home_folder(home: Path) -> None:
    results = paxoscope.run("~/tiny.toml", out="~/sweep")
    assert results.folder == paxoscope.load("~/sweep").folder == home / "sweep"
    assert len(paxoscope.runs("~/sweep")) == 1
    assert len(paxoscope.measurements("~/sweep", "timeline")) > 0
    assert list(Path.cwd().iterdir()) == []


def test_settings_that_name_files_expand_the_home_folder(home: Path) -> None:
    (home / "trace.csv").write_text("operation,key,size\nget,user1,0\n")
    (home / "regions.csv").write_text(",a,b,c\na,0,10,20\nb,10,0,30\nc,20,30,0\n")
    files = ["service=kv", "kv_trace=~/trace.csv", "regions=~/regions.csv", "client_actors=3"]
    (point,) = load_suite("~/tiny.toml", files).points()
    assert point.kv_trace == str(home / "trace.csv")
    assert "b c 30" in point.regions


def test_a_name_that_is_no_user_stays_as_it_is() -> None:
    with pytest.raises(paxoscope.ResultsError, match=r"^~nobody-at-all"):
        paxoscope.load("~nobody-at-all")
