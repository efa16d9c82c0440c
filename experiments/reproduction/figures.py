"""The evaluations: their suites, their figures, and what each figure shows.

`spaxos` repeats the evaluation of the S-Paxos paper (SRDS 2012) and adds what its critics asked
for. `family` compares the protocols that relieve the leader. Figures are drawn from the results of
suites, and several may share a suite.
"""

import tomllib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple


class Figure(NamedTuple):
    """A figure of the evaluation."""

    figure_id: str
    title: str
    caption: str
    """What it shows, in a few sentences."""
    suites: tuple[str, ...]
    """The suites that it is drawn from; none if it needs no runs."""


_data = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))

SUITES: dict[str, Sequence[str]] = _data["suites"]
"""The suites of the evaluations, and the overrides (`--set`) of each for a quick run."""
FIGURES = {
    figure_id: Figure(figure_id, each["title"], each["caption"], tuple(each["suites"]))
    for figure_id, each in _data["figures"].items()
}


class Evaluation(NamedTuple):
    """Figures that are made together."""

    title: str
    about: str
    """What is compared, in a sentence."""
    figures: tuple[str, ...]


EVALUATIONS = {
    "spaxos": Evaluation(
        "The S-Paxos evaluation, reproduced",
        "Every claim of the S-Paxos paper (SRDS 2012) and of its critics that can be tested here, "
        "compared with runs of the real protocols.",
        tuple(each for each in FIGURES if not each.startswith("family")),
    ),
    "family": Evaluation(
        "Protocols that relieve the leader",
        "JPaxos and the protocols that relieve its leader, on equal hosts, and what their papers "
        "claim.",
        ("family", "family-on-ray", "messages"),
    ),
}
DEFAULT = "spaxos"


def suites_of(figure_ids: Iterable[str]) -> list[str]:
    """Return the suites that figures need, each once, in the order of `SUITES`."""
    needed = {suite for each in figure_ids for suite in FIGURES[each].suites}
    return [suite for suite in SUITES if suite in needed]
