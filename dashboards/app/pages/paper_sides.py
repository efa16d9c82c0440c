"""The part of the page S-Paxos paper that shows measured and modelled results side by side.

The open reproduction is one side. The other is the latest reproduction of the other kind or, for
want of a measurement, the one that comes with Paxoscope.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import dash_mantine_components as dmc
from dash import html

from dashboards.app.components import graph, note
from dashboards.app.result_index import ResultIndex
from dashboards.plots.claim_evidence import draw_evidence
from dashboards.report import side_by_side
from dashboards.report.side_by_side import MeasuredSide, Pair
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.reproduction.real_hosts.stored import hardware_of
from experiments.reproduction.real_hosts.words import hosts_in_words
from experiments.results.storage.reproduction_files import VERDICT_COLOURS, Score, read_scores
from experiments.results.storage.store import ResultsError


class _Stored(NamedTuple):
    """A reproduction that has judged claims of the paper."""

    name: str
    scores: list[Score]
    hardware: Hardware | None


def section(results: ResultIndex, name: str) -> list[Any]:
    """Return the section for a reproduction, or nothing if it has no claim of the paper."""
    stored = list(_with_claims_of_paper(results, [name, *results.reproductions()]))
    if not stored or stored[0].name != name:
        return []
    measurements = (
        MeasuredSide(each.scores, each.hardware, each.name) for each in stored if each.hardware
    )
    measured = next(measurements, None) or side_by_side.shipped_side()
    modelled = next((each for each in stored if not each.hardware), None)
    pairs = side_by_side.pairs([*measured.scores, *(modelled.scores if modelled else [])])
    hosts = hosts_in_words(measured.hardware)
    origins: list[Any] = [f"Measured: {measured.origin}, with {hosts}. "]
    if modelled:
        origins.append(f"Modelled: {modelled.name}.")
    else:
        origins += ["For the modelled side, run ", dmc.Code("paxoscope reproduce --quick"), "."]
    columns = [dmc.GridCol(_table(pairs), span={"base": 12, "lg": 8})]
    if evidence := side_by_side.evidence_of(pairs[0]):
        figure = graph("side-by-side", draw_evidence(evidence))
        columns.append(dmc.GridCol(figure, span={"base": 12, "lg": 4}))
    title = html.H2(side_by_side.TITLE)
    return [dmc.Stack([title, note(origins), dmc.Grid(columns)], gap="xs", id="sides")]


def _with_claims_of_paper(results: ResultIndex, names: Sequence[str]) -> Iterator[_Stored]:
    for name in dict.fromkeys(names):
        with suppress(ResultsError):  # The page reports that if the reproduction is opened.
            folder = results.reproduction(name)
            scores = read_scores(folder)
            if side_by_side.pairs(scores):
                yield _Stored(name, scores, hardware_of(folder))


def _table(pairs: Sequence[Pair]) -> Any:
    rows = [_row(None, dmc.Text("Measured", fw=650), dmc.Text("Modelled", fw=650))]
    for pair in pairs:
        claim = [dmc.Text(pair.claim, size="sm", fw=650), note(f"Paper: {pair.paper}")]
        rows += [dmc.Divider(), _row(claim, _side(pair.measured), _side(pair.modelled))]
    return dmc.Stack(rows, gap=6)


def _row(claim: Any, measured: Any, modelled: Any) -> Any:
    """Return a row in three columns. On a phone, the claim stands above both sides."""
    sides = [dmc.GridCol(side, span={"base": 6, "sm": 4}) for side in (measured, modelled)]
    return dmc.Grid([dmc.GridCol(claim, span={"base": 12, "sm": 4}), *sides])


def _side(score: Score | None) -> Any:
    if score is None:
        return note("not run")
    colour = VERDICT_COLOURS[score["verdict"]]
    verdict = dmc.Badge(score["verdict"], color=colour, variant="light", size="sm")
    remark = note(side_by_side.remark_on(score), fz="xs")
    return [dmc.Text(score["ours"], size="sm"), verdict, remark]
