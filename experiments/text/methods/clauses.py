"""Builds the sentences of a paper from clauses about runs, and says for which runs each holds.

A sentence that holds for only some runs names their cases if it can, as in "In the case “wan”, we
modelled ...".
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pandas as pd

from actors.notation.formatting import listed
from experiments.storage.presentations import protocol_name


def protocol_names(runs: pd.DataFrame) -> str:
    """Return the names of the protocols of some runs."""
    return listed(map(protocol_name, sorted(runs["protocol"].unique())))


def sentence(clause: str) -> str:
    """Return a clause with a capital and a full stop."""
    return f"{clause[0].upper()}{clause[1:]}."


def for_each(
    runs: pd.DataFrame,
    keys: Sequence[str | pd.Series[Any]],
    describe: Callable[[pd.DataFrame], str],
) -> Iterator[str]:
    """Group the runs by `keys`, which are column names or series, and yield a sentence for each.

    `describe` returns a clause about a group, or "" if there is nothing to say. Groups with equal
    clauses share a sentence. A sentence that does not hold for all runs begins by naming its runs.
    """
    runs_by_clause = _runs_by_clause(runs, keys, describe)
    undescribed_count = len(runs)
    some_or_other = "some"
    # The clause with the most cases comes last, so that its cases need not be named.
    for clause in sorted(runs_by_clause, key=lambda clause: _sort_key(runs_by_clause[clause])):
        group = runs_by_clause[clause]
        undescribed_count -= len(group)
        if len(group) == len(runs):
            yield sentence(clause)
            continue
        cases = _name_cases(group, runs)
        if not cases:
            yield f"In {some_or_other} runs, {clause}."
            some_or_other = "other"
        elif undescribed_count == 0 and group["case"].nunique() > 2:
            yield f"In the other cases, {clause}."
        else:
            yield f"In {cases}, {clause}."


def _runs_by_clause(
    runs: pd.DataFrame,
    keys: Sequence[str | pd.Series[Any]],
    describe: Callable[[pd.DataFrame], str],
) -> dict[str, pd.DataFrame]:
    """Return the runs for which each clause holds. The empty clause is left out."""
    groups_by_clause: dict[str, list[pd.DataFrame]] = {}
    for _, group in runs.groupby([*keys]):
        groups_by_clause.setdefault(describe(group), []).append(group)
    return {clause: pd.concat(groups) for clause, groups in groups_by_clause.items() if clause}


def _sort_key(runs: pd.DataFrame) -> tuple[int, str]:
    """Order groups of runs by their number of cases, and then by the name of their first case."""
    return runs["case"].nunique(), runs["case"].min()


def _name_cases(group: pd.DataFrame, runs: pd.DataFrame) -> str:
    """Name the cases of a group of `runs`. Return "" unless the group consists of whole cases."""
    names = sorted(group["case"].unique())
    if "" in names or runs["case"].isin(names).sum() > len(group):
        return ""
    quoted = (
        f"\N{LEFT DOUBLE QUOTATION MARK}{name}\N{RIGHT DOUBLE QUOTATION MARK}" for name in names
    )
    noun = "case" if len(names) == 1 else "cases"
    return f"the {noun} {listed(quoted)}"
