"""`paxoscope messages`: print how many messages each protocol sends for one request.

The first table counts them for one request at a time, and compares the count with the protocol's
formula in the number of replicas. The second has averages under load, where requests share batches.
"""

import json
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path

import pandas as pd
from rich.table import Table
from rich.text import Text

from actors.protocols.registry import replicated_protocols
from experiments.errors import EXIT_FAILED
from experiments.extras.checking import message_counts
from experiments.extras.checking.message_counts import PROFILE, REPLICAS, MessageCount
from experiments.terminal import Terminal, numbers, titled_table

_narrow_table = partial(titled_table, padding=(0, 1, 0, 0), show_edge=False, pad_edge=False)


def run(protocols: Sequence[str], replicas: Sequence[int], json_file: Path | None) -> int:
    """Print both tables. Return the exit code, which is 1 if a count differs from its formula."""
    protocols = protocols or replicated_protocols()
    console = Terminal()
    counts = message_counts.count_all(protocols, replicas or REPLICAS)
    if json_file is not None:
        json_file.parent.mkdir(parents=True, exist_ok=True)
        json_file.write_text(f"{json.dumps([row._asdict() for row in counts], indent=1)}\n")
    console.print(_counts_table(counts))
    with console.status("Simulating the protocols under load"):
        costs_under_load = message_counts.under_load(protocols)
    console.print(_load_table(costs_under_load))
    match_formulas = all(row.formula is None or row.formula == row.messages for row in counts)
    return 0 if match_formulas else EXIT_FAILED


def _counts_table(counts: Iterable[MessageCount]) -> Table:
    title = "Messages per request on n hosts: one request at a time, without batching"
    # The columns without a header have the value of the formula, and the verdict.
    number_columns = numbers("n", "formula", "", "messages", "network", "")
    table = _narrow_table(title, "protocol", "accept_to", *number_columns)
    for row in counts:
        expected = ""
        verdict = Text()
        if row.formula is not None:
            expected = str(row.formula)
            is_right = row.messages == row.formula
            verdict = Text("ok", "green") if is_right else Text("differs", "bold red")
        table.add_row(
            row.protocol,
            row.accept_to,
            str(row.replicas),
            row.formula_text,
            expected,
            str(row.messages),
            str(row.network_messages),
            verdict,
        )
    return table


def _load_table(costs: pd.DataFrame) -> Table:
    title = f"Per request under load: 3 hosts, {PROFILE}; all hosts, and the busiest one"
    all_hosts_columns = numbers("clients", "req/s", "messages", "frames", "bytes")
    busiest_host_columns = numbers("busiest\nhost:\nmessages", "busiest\nhost:\nbytes")
    table = _narrow_table(title, "protocol", *all_hosts_columns, *busiest_host_columns)
    per_request_columns = costs.columns[3:]  # Those after protocol, clients and throughput.
    # Each client count has a table section, with one row per protocol.
    protocol_count = costs["protocol"].nunique()
    for number, row in enumerate(costs.to_dict("records"), start=1):
        table.add_row(
            row["protocol"],
            f"{row['clients']:,}",
            f"{row['throughput_rps']:,.0f}",
            *(_three_digits(row[column]) for column in per_request_columns),
            end_section=protocol_count > 1 and number % protocol_count == 0,
        )
    return table


def _three_digits(number: float) -> str:
    """Return a number with three significant digits, such as 4.00 or 120."""
    return f"{number:#.3g}".rstrip(".")
