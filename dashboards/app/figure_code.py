"""Writes the Python program that draws a figure of the dashboard from the stored results."""

from collections.abc import Mapping, Sequence
from pathlib import Path


def figure_code(
    folders: Mapping[Path, str], name: str, run_ids: Sequence[str] = (), **options: object
) -> str:
    """Return a program that draws the figure `name` with `options`, using only the public API.

    `folders` maps each result folder to a label that tells its curves from those of the other
    folders, or to "". If `run_ids` are given, the program draws only those runs.
    """
    labels = {str(folder.absolute()): label for folder, label in folders.items()}
    first_path = next(iter(labels))
    lines = ["import paxoscope", "", f"results = paxoscope.load({first_path!r})"]
    if len(labels) > 1:
        lines = ["import pandas as pd", "", *lines, *_code_to_combine(labels)]
    if run_ids:
        lines.append(f'runs = results.runs[results.runs["run_id"].isin({list(run_ids)!r})]')
        lines.append("results = paxoscope.Results(results.folder, runs)")
    arguments = [repr(name), *(f"{key}={value!r}" for key, value in options.items())]
    lines.append(f"figure = results.figure({', '.join(arguments)})")
    lines.append("figure.show()")
    return "\n".join(lines) + "\n"


def _code_to_combine(labels: Mapping[str, str]) -> list[str]:
    """Return lines of Python that combine the runs of several folders in one table.

    `labels` has the label of each folder by its path. Legends show the column `case`, so the lines
    prefix it with the label: "fast" becomes "label, fast", and an empty case becomes "label".
    """
    lines = ["parts = []"]
    for path, label in labels.items():
        runs = f"paxoscope.runs({path!r})"
        if label:
            prefix = f"{label}, "
            runs += f'.assign(case=lambda r: ({prefix!r} + r["case"]).str.removesuffix(", "))'
        lines.append(f"parts.append({runs})")
    lines.append("results = paxoscope.Results(results.folder, pd.concat(parts, ignore_index=True))")
    return lines
