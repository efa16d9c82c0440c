"""Names the protocols of runs, and states for which runs a sentence holds."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pandas as pd

from dashboards.findings import listed
from dashboards.style import theme


def protocol_names(runs: pd.DataFrame) -> str:
    """Return the names of the protocols of some runs."""
    return listed(map(theme.protocol_name, sorted(runs["protocol"].unique())))


def sentence(clause: str) -> str:
    """Return a clause with a capital and a full stop."""
    return f"{clause[0].upper()}{clause[1:]}."


def for_each(
    runs: pd.DataFrame,
    keys: Sequence["str | pd.Series[Any]"],
    describe: Callable[[pd.DataFrame], str],
) -> Iterator[str]:
    """Yield a sentence for each group of runs that have the same `keys`, such as columns.

    `describe` returns a clause about a group, or "" if there is nothing to say. Groups with equal
    clauses share a sentence. Unless it holds for all runs, it begins with those that it is about.
    """
    parts: dict[str, list[pd.DataFrame]] = {}
    for _, group in runs.groupby([*keys]):
        parts.setdefault(describe(group), []).append(group)
    groups = {clause: pd.concat(each) for clause, each in parts.items() if clause}
    left, unnamed = len(runs), "some"
    # The group with the most cases comes last, so that they need not be named.
    for clause, some in sorted(groups.items(), key=lambda item: _order(item[1])):
        left -= len(some)
        if len(some) == len(runs):
            yield sentence(clause)
        elif not (cases := _cases(some, runs)):
            yield f"In {unnamed} runs, {clause}."
            unnamed = "other"
        elif not left and some["case"].nunique() > 2:
            yield f"In the other cases, {clause}."
        else:
            yield f"In {cases}, {clause}."


def _order(runs: pd.DataFrame) -> tuple[int, str]:
    return runs["case"].nunique(), runs["case"].min()


def _cases(some: pd.DataFrame, runs: pd.DataFrame) -> str:
    """Return the names of the cases that consist of exactly `some` of the runs, or ""."""
    names = sorted(some["case"].unique())
    if "" in names or runs["case"].isin(names).sum() > len(some):
        return ""
    quoted = (
        f"\N{LEFT DOUBLE QUOTATION MARK}{name}\N{RIGHT DOUBLE QUOTATION MARK}" for name in names
    )
    return f"the case{'' if len(names) == 1 else 's'} {listed(quoted)}"
