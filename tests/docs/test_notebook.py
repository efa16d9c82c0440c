"""`import paxoscope` in a Jupyter kernel, which has an event loop and keeps its outputs."""

from pathlib import Path
from typing import Any

import nbformat
import pytest
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_notebook

PLOTLY = "application/vnd.plotly.v1+json"
SHORT = "warmup_s=0.1, duration_s=0.3"
"""Settings with which a suite takes less time."""
SLOW_LINKS = "network_delay_ms=5"
"""Fewer round trips take less time to simulate."""


@pytest.fixture(autouse=True)
def figures_as_data(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise each output contains all of Plotly."""
    monkeypatch.setenv("PLOTLY_RENDERER", "plotly_mimetype")


def execute(notebook: Any, folder: Path, **options: Any) -> None:
    metadata = {"metadata": {"path": str(folder)}}
    NotebookClient(notebook, timeout=None, resources=metadata, **options).execute()


def outputs(folder: Path, *cells: str) -> list[list[Any]]:
    """Return what each cell shows."""
    notebook = new_notebook(cells=[new_code_cell(cell) for cell in cells])
    execute(notebook, folder, allow_errors=True)
    return [cell.outputs for cell in notebook.cells]


@pytest.mark.long
def test_the_notebook_of_the_documentation_leads_to_figures(tmp_path: Path) -> None:
    path = Path(__file__).parents[2] / "docs" / "notebook.ipynb"
    notebook = nbformat.read(path, as_version=4)
    code = [cell for cell in notebook.cells if cell.cell_type == "code"]
    assert not any(cell.outputs for cell in code), "remove the outputs: they change each time"
    code[0].source = code[0].source.replace('"demo"', f'"demo", {SHORT}, {SLOW_LINKS}')
    execute(notebook, tmp_path)
    assert [sum(PLOTLY in each.data for each in cell.outputs) for cell in code] == [1, 0, 1]


STOP = f"""
import os, signal, paxoscope
from experiments.runner.progress.progress_display import ProgressDisplay

ProgressDisplay.finished = lambda *_: os.kill(os.getpid(), signal.SIGINT)  # The stop button.
paxoscope.run("demo", clients=50, protocol="jpaxos", repeats=2, backend="simulation", {SHORT},
    case="100 Mbit/s hosts", {SLOW_LINKS})
"""


@pytest.mark.system
def test_errors_and_the_stop_button_are_shown_in_one_line(tmp_path: Path) -> None:
    invalid, stopped = outputs(tmp_path, "import paxoscope\npaxoscope.run('demo', client=5)", STOP)
    reason = "demo: 'client': no such setting; did you mean clients?"
    assert invalid[-1].traceback == [f"InputError: {reason}"]
    (line,) = stopped[-1].traceback
    hint = "1 of 2 runs are saved; resume with: paxoscope.run('demo', clients=50,"
    assert line.startswith(f"Interrupted: {hint}")


@pytest.mark.ray
@pytest.mark.long
def test_runs_on_ray_work_beside_the_event_loop_of_the_kernel(tmp_path: Path) -> None:
    suite = f'"demo", clients=10, protocol="jpaxos", case="this machine", {SHORT}'
    program = f"import paxoscope\nlist(paxoscope.run({suite}).runs['outcome'])"
    ((*_, shown),) = outputs(tmp_path, program)
    assert shown.data["text/plain"] == "['ok']", shown
