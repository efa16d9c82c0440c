"""Writes synthetic runs as the result folder of a sweep or a reproduction."""

import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import pandas as pd
import pyarrow.compute as pc

from experiments.schema.tables import REVISION, TABLES
from experiments.storage import ResultsError
from experiments.storage.atomic_files import replace_files
from experiments.storage.importer.records import imported_record
from experiments.storage.importer.revisions import revision_of
from experiments.storage.store import RUNS_FILE, ResultsWriter, all_runs
from experiments.storage.table_files import arrow, encode
from experiments.suite import Suite
from tests.support.records import change_record
from tests.support.results.result_set import counters_of, runs_of

SYNTHETIC = Suite(name="synthetic")
SMALL = runs_of(clients=(1, 100), repeats=1)
SCORES = [
    {
        "id": claim_id,
        "claim": f"Claim <b>{claim_id}</b>",
        "paper": "70",
        "ours": "71",
        "verdict": verdict,
        "reason": "because",
    }
    for claim_id, verdict in (
        ("littles-law", "reproduced"),
        ("jpaxos-peak", "trend"),
        ("spaxos-ratio", "not reproduced"),
        ("of another time", "not measured"),
        ("of the model", "fitted"),
    )
]


def write_results(
    folder: Path,
    runs: pd.DataFrame,
    suite: Suite = SYNTHETIC,
    **tables: pd.DataFrame,
) -> None:
    """Write the results of a sweep, all runs at once. By default, only counters have rows."""
    if "counters" not in tables and (runs["outcome"] == "ok").any():
        tables["counters"] = counters_of(runs)
    files = {folder / RUNS_FILE: arrow(runs)}
    for name, columns in TABLES.items():
        first = {"run_id": str, **columns}
        table = tables.get(name, pd.DataFrame(columns=[*first]))
        rest = [key for key in table.columns if key not in first]
        rows = arrow(table[[*first, *rest]].astype(first))
        for run_id in runs["run_id"]:
            of_run = rows.filter(pc.equal(rows["run_id"], run_id))
            files[folder / name / f"{run_id}.parquet"] = of_run
    with ResultsWriter(folder, suite) as results:
        replace_files({path: encode(table) for path, table in files.items()}, folder)
        with suppress(ResultsError):  # Some tests write tables that cannot be read.
            derived = imported_record(folder, all_runs(folder), suite, revision_of(REVISION))
            results.decide(asked=derived.asked)


def write_suite(folder: Path, name: str, runs: pd.DataFrame, **tables: pd.DataFrame) -> None:
    """Write the results of a suite like a reproduction."""
    write_results(folder / name, runs.assign(suite=name), Suite(name=name), **tables)
    change_record(folder / name, asked=frozenset(runs["run_id"]))


def write_reproduction(root: Path, name: str = "rep", clients: Sequence[int] = (10, 100)) -> Path:
    """Write a reproduction of some claims and one suite, with the scorecard of release 0.3.0."""
    folder = root / name
    folder.mkdir()
    (folder / "scorecard.json").write_text(json.dumps(SCORES))
    write_suite(folder, "srds12_clients", runs_of(clients=tuple(clients)))
    return folder


def contents_of(folder: Path) -> dict[str, bytes]:
    """Return each file below a folder by its relative path, to show what a command has changed."""
    paths = filter(Path.is_file, folder.rglob("*"))
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in paths}
