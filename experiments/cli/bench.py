"""`paxoscope bench`: run the shipped suite `bench`, and show the memory of the actors, too.

It writes nothing but a JSON file with the numbers, on request.
"""

import math
import os
from collections.abc import Sequence
from pathlib import Path

import msgspec
import numpy as np
from rich.table import Table

from experiments.errors import EXIT_FAILED, InputError
from experiments.results.store import Row
from experiments.results.tables import is_valid
from experiments.runner.benchmark import ROLES, benchmark
from experiments.runner.progress_display import points_table
from experiments.suite import load_suite
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, numbers, titled_table


def run(overrides: Overrides, *, address: str | None, json_file: Path | None) -> int:
    """Run the benchmark and print it; return the exit code."""
    suite = load_suite("bench", overrides)
    if json_file is not None:
        json_file.parent.mkdir(parents=True, exist_ok=True)
        written = json_file if json_file.exists() else json_file.parent
        if not os.access(written, os.W_OK):  # Fails before the runs, which take minutes.
            raise InputError(f"{json_file}: cannot be written")
    console = Terminal()
    rows: list[Row] = []
    try:
        benchmark(suite, address=address, console=console, into=rows)
    finally:
        if json_file is not None and rows:
            content = msgspec.json.encode(rows, enc_hook=np.generic.item)  # nan becomes null.
            json_file.write_bytes(msgspec.json.format(content, indent=1) + b"\n")
    console.print(points_table(suite, {row["run_id"]: row for row in rows}, console.width))
    console.print(_memory_table(rows))
    return 0 if all(map(is_valid, rows)) else EXIT_FAILED


def _memory_table(rows: Sequence[Row]) -> Table:
    title = "Memory of the largest actor, MB: after warm-up -> at the end"
    table = titled_table(title, "protocol", *numbers("clients", "warm-up s", *ROLES))
    for row in rows:
        run = (row["protocol"], f"{row['clients']:,}", f"{row['settled_s']:g}")
        table.add_row(*run, *(_growth(row, f"rss_mb_{role}") for role in ROLES))
    return table


def _growth(row: Row, key: str) -> str:
    return "-" if math.isnan(row[key]) else f"{row[f'{key}_settled']:,.0f} -> {row[key]:,.0f}"
