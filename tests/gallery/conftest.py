"""Fixtures: the results of each sweep in `sweeps.toml`."""

import tomllib
from pathlib import Path

import pytest

from experiments.storage import store
from paxoscope._results import Results
from tests.properties.drawn import stored
from tests.support.shared_browser import in_thread
from tests.support.shared_folder import shared_folder

GALLERY = tomllib.loads(Path(__file__).with_name("sweeps.toml").read_text(encoding="utf-8"))
FIRST, *OTHERS = GALLERY["sweeps"]


@pytest.fixture(params=[FIRST, *(pytest.param(name, marks=pytest.mark.long) for name in OTHERS)])
def results(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Results:
    """Return a sweep that is simulated once per test run, and is alone in its parent folder."""
    sweep = GALLERY["sweeps"][request.param]
    common = {key: value for key, value in GALLERY["common"].items() if key not in sweep["axes"]}

    def simulate(root: Path) -> None:
        in_thread(stored, root / "sweep", **sweep | {"base": common | sweep.get("base", {})})

    folder = shared_folder(tmp_path_factory, f"gallery-{request.param}", simulate) / "sweep"
    return Results(folder, store.read_runs(folder))
