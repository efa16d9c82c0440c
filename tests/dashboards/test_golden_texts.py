"""Whole texts that users read: tables, findings, warnings and methods of the released results.

Only these tests pin the wording. After changing it, run them with `--rewrite` and read the diff.
"""

import io
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from dashboards.summary import findings_of
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.analysis.warnings.result_checks import (
    at_percentile,
    check_results,
    group_by_rule_among,
)
from experiments.storage import store
from experiments.terminal import Terminal
from experiments.text.methods.paragraph import methods_paragraph
from experiments.text.methods.references import PLAIN
from experiments.text.result_table import print_result
from tests.support.results.result_set import at_peak, runs_of

RELEASED = Path(__file__).parents[1] / "released"

Golden = Callable[[str, str], None]


def table_of(sweep: Sweep) -> str:
    screen = io.StringIO()
    print_result(Terminal(file=screen, width=130), sweep)
    return "\n".join(line.rstrip() for line in screen.getvalue().splitlines())


def as_file(sections: dict[str, str]) -> str:
    """Return texts below their headings, with a line for each sentence."""
    text = "\n".join(f"# {heading}\n{text}\n" for heading, text in sections.items())
    return re.sub(r"(?<=\.) (?=[A-Z])", "\n  ", text)


@pytest.mark.system
@pytest.mark.parametrize("name", ["results-68e0449e", "results-format-2"])
def test_released_results_read_as_in_their_golden_file(
    name: str, golden: Golden, tmp_path: Path
) -> None:
    folder = Path(shutil.copytree(RELEASED / name, tmp_path / name))
    runs, context = store.read_runs(folder), SweepContext.read(folder)
    sections = {
        f"Table: {case}": table_of(Sweep(rows, context, folder))
        for case, rows in runs.groupby("case")
    }
    sections["Warnings"] = "\n".join(
        f"{each.name}: {each.text}"
        for each in group_by_rule_among(
            at_percentile(check_results(runs, context)), runs, context.suite
        )
    )
    sections["Methods"] = methods_paragraph(runs, context, PLAIN, folder)
    golden(f"{name}.txt", as_file(sections))


def test_a_comparison_of_peaks_reads_as_in_its_golden_file(golden: Golden) -> None:
    """The released results have no peaks."""
    runs = at_peak(runs_of(clients=(3, 1000, 16_000), replicas=(3, 5), repeats=1))
    busiest = runs["protocol"].map({"jpaxos": "CPU of the leader", "spaxos": "CPU of every host"})
    sweep = Sweep(runs.assign(busiest_resource=busiest), NO_SUITE)
    golden("peaks.txt", as_file({"Table": table_of(sweep), "Findings": repr(findings_of(sweep))}))
