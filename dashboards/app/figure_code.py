"""Writes the Python program that makes a figure or table of the dashboard from stored results."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from dashboards.figures.selection.choices import FigureChoice
from dashboards.report.shown_sweep import ShownSweep
from experiments.analysis import Sweep
from experiments.storage.joined_runs import BASELINE_PATH


def figure_code(
    folders: Mapping[Path, str],
    name: str,
    run_ids: Sequence[str] | Mapping[Path, Sequence[str]] = (),
    **options: object,
) -> str:
    """Return a program that draws the figure `name` with `options`, using only the public API.

    `folders` maps each result folder to the label that identifies its curves, or to "". If
    `run_ids` are given, overall or per folder, the program draws only those runs.
    """
    if not isinstance(run_ids, Mapping):
        run_ids = dict.fromkeys(folders, run_ids) if run_ids else {}
    first, *others = folders
    lines = ["import paxoscope", "", f"results = {_load(first)}"]
    if others:
        lines = ["import pandas as pd", "", *lines, "parts = []"]
        for folder, label in folders.items():
            lines.append(f"runs = paxoscope.runs({str(folder.absolute())!r})")
            lines += _code_to_select(run_ids.get(folder))
            lines.append(f"parts.append({_labelled_runs(label)})")
        runs = "pd.concat(parts, ignore_index=True)"
        lines.append(f"results = paxoscope.Results(results.folder, {runs})")
    elif run_ids:
        lines += ["runs = results.runs", *_code_to_select(run_ids[first])]
        lines.append("results = paxoscope.Results(results.folder, runs)")
    return _program(lines, name, options)


def choice_code(sweep: Sweep, choice: FigureChoice, *, names_runs: bool = False) -> str:
    """Return the program for a sweep's figure. Set `names_runs` if its folder has further runs."""
    assert sweep.folder is not None
    is_subset = names_runs or sweep.runs is not sweep.all_runs
    run_ids = sweep.runs["run_id"].tolist() if is_subset else []
    name = choice.plot.__name__
    if BASELINE_PATH in sweep.runs:
        return _program(_lines_to_load(sweep), name, choice.options)
    return figure_code({sweep.folder: ""}, name, run_ids, **choice.options)


def table_code(shown: ShownSweep) -> str:
    """Return a program that prints the table of a view."""
    question, chosen = shown.table.question, shown.operating_point
    options = {"subject": question.subject, "measure": question.measure}
    options["percentile"] = shown.view.percentile
    arguments = (options | (chosen.options if chosen else {})).items()
    call = ", ".join(f"{key}={value!r}" for key, value in arguments if value != "")
    lines = [*_lines_to_load(shown.sweep), f"table = results.table({call})", "print(table)\n"]
    return "\n".join(lines)


def _lines_to_load(sweep: Sweep) -> list[str]:
    """Return the lines that define `results`, with the sweep's baseline if it has one."""
    assert sweep.folder is not None
    lines, results = ["import paxoscope", ""], f"results = {_load(sweep.folder)}"
    if BASELINE_PATH not in sweep.runs:
        return [*lines, results]
    baseline = Path(sweep.runs[BASELINE_PATH].iloc[0])
    return [*lines, f"baseline = {_load(baseline)}", f"{results}.with_baseline(baseline)"]


def _load(folder: Path) -> str:
    return f"paxoscope.load({str(folder.absolute())!r})"


def _program(lines: Sequence[str], name: str, options: Mapping[str, object]) -> str:
    """Return the lines that define `results`, followed by those that show its figure."""
    arguments = [repr(name), *(f"{key}={value!r}" for key, value in options.items())]
    return "\n".join(
        [*lines, f"figure = results.figure({', '.join(arguments)})", "figure.show()\n"]
    )


def _code_to_select(run_ids: Sequence[str] | None) -> list[str]:
    return [] if run_ids is None else [f'runs = runs[runs["run_id"].isin({list(run_ids)!r})]']


def _labelled_runs(label: str) -> str:
    """Return an expression for `runs` with a folder's label in `folder` and in `case`.

    The case "fast" becomes "label, fast", and an empty case becomes "label".
    """
    if not label:
        return "runs"
    prefix = f"{label}, "
    case = f'({prefix!r} + runs["case"]).str.removesuffix(", ")'
    return f"runs.assign(folder={label!r}, case={case})"
