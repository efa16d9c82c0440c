"""Reads texts, links and figures from the components of a page, without a browser."""

import json
import re
from collections.abc import Iterator
from html import unescape
from typing import Any

import dash_mantine_components as dmc
import plotly.graph_objects as go
import pytest
from dash import dcc
from dash.development.base_component import Component


def texts(shown: Any) -> str:
    """Return all texts of a component in order, separated by vertical bars."""
    return " | ".join(_texts(shown))


def graphs(shown: Any) -> dict[str, go.Figure]:
    """Return the figures by the names of their graphs."""
    return {each.id["graph"]: each.figure for each in _all(shown) if isinstance(each, dcc.Graph)}


def links(shown: Any) -> dict[str, list[str]]:
    """Return the targets of all links by link text, in order."""
    found: dict[str, list[str]] = {}
    for each in _all(shown):
        if getattr(each, "href", None):
            found.setdefault(texts(each), []).append(each.href)
    return found


def values(shown: Any) -> dict[str, Any]:
    """Return the values of all controls by label."""
    controls = [each for each in _all(shown) if hasattr(each, "label") and hasattr(each, "value")]
    return {each.label: each.value for each in controls}


def unknown_choices(shown: Any) -> list[str]:
    """Return the labels of the selects whose value is none of their options."""
    selects = [each for each in _all(shown) if isinstance(each, dmc.Select)]
    return [
        each.label
        for each in selects
        if each.value not in [option["value"] for option in each.data]
    ]


def drawn_by_code(shown: Any, monkeypatch: pytest.MonkeyPatch) -> dict[str, go.Figure]:
    """Run the Python code of each graph and return the figures that it shows."""
    figures: list[go.Figure] = []

    def show(figure: go.Figure) -> None:
        figures.append(figure)

    monkeypatch.setattr(go.Figure, "show", show)
    found = {}
    for each in _all(shown):
        if isinstance(each, dcc.Store) and isinstance(each.id, dict) and "code" in each.id:
            exec(each.data, {})  # noqa: S102 # This is what is tested.
            found[each.id["code"]] = figures.pop()
    return found


def _all(shown: Any) -> Iterator[Component]:
    for each in shown if isinstance(shown, list | tuple) else [shown]:
        if isinstance(each, Component):
            yield each
            yield from (part for part in each._traverse() if isinstance(part, Component))


def _texts(shown: Any) -> Iterator[str]:
    if isinstance(shown, list | tuple):
        for each in shown:
            yield from _texts(each)
    elif isinstance(shown, Component):
        for key in ("title", "label", "aria-label"):
            yield from filter(lambda each: isinstance(each, str), [getattr(shown, key, None)])
        yield from _texts(getattr(shown, "children", None))
        between_tags = re.split(r"<[^>]*>", getattr(shown, "data-markup", ""))
        yield from (unescape(each.strip()) for each in between_tags if each.strip())
    elif shown is not None:
        yield str(shown)


def traces(figures: dict[str, go.Figure]) -> dict[str, Any]:
    """Return what figures draw, without what differs in a page's code.

    That is the names of rows, and how the legend is grouped: a page has one entry for a baseline.
    """
    unset = dict.fromkeys(["customdata", "legendgroup", "legendrank", "showlegend"])
    drawn = {name: each.update_traces(unset) for name, each in figures.items()}
    data = {name: json.loads(each.to_json())["data"] for name, each in drawn.items()}
    return {name: [each for each in data[name] if each.get("name") != "baseline"] for name in data}
