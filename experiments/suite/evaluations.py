"""The evaluations: their suites, their figures, and what each figure shows.

`spaxos` repeats the evaluation of the S-Paxos paper (SRDS 2012) and adds what its critics asked
for. `measured` repeats it on real hosts. `family` compares the protocols that offload the leader.
Figures are drawn from the results of suites, and several may share a suite. `evaluations.toml`,
beside this file, declares both, except the suites of real hosts, which depend on their hardware.
"""

import tomllib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from experiments.suite.measured_suites import NAMES


class Figure(NamedTuple):
    """A figure of the evaluation."""

    figure_id: str
    """The name that selects the figure. It equals `plot`, unless figures share a `plot`."""
    title: str
    caption: str
    """What was run for it, in a few sentences. It is fixed, so it never states a result."""
    suites: tuple[str, ...]
    """The suites that it is drawn from; none if it needs no runs."""
    plot: str = ""
    """The name of its entry in `dashboards.figures.catalogue`."""
    is_quick: bool = True
    """Whether a quick reproduction includes it by default."""

    @property
    def is_of_real_hosts(self) -> bool:
        """Whether it is drawn from runs on real hosts."""
        return any(suite in NAMES for suite in self.suites)


def _parse_figure(figure_id: str, table: dict[str, Any]) -> Figure:
    """Return the figure that a table of evaluations.toml declares. `plot` defaults to its id."""
    fields = {"plot": figure_id, **table, "suites": tuple(table["suites"])}
    return Figure(figure_id, **fields)


_DECLARATIONS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))

SUITES: dict[str, Sequence[str]] = _DECLARATIONS["suites"]
"""The suites on modelled hosts, and the overrides (`--set`) of each for a quick run."""
FIGURES = {
    figure_id: _parse_figure(figure_id, table)
    for figure_id, table in _DECLARATIONS["figures"].items()
}


class Evaluation(NamedTuple):
    """Figures that are made together."""

    title: str
    about: str
    """What is compared, in a sentence."""
    figures: tuple[str, ...]
    main_figure: str
    """The figure that its report opens with."""

    def figures_for(self, *, quick: bool) -> list[str]:
        """Return the ids of the figures that a quick or a full reproduction makes."""
        return [name for name in self.figures if FIGURES[name].is_quick or not quick]


_FAMILY_FIGURES = ("designs", "landscape", "family_on_ray")
_MEASURED_FIGURES = tuple(name for name, figure in FIGURES.items() if figure.is_of_real_hosts)

DEFAULT = "spaxos"
ON_REAL_HOSTS = "measured"

EVALUATIONS = {
    DEFAULT: Evaluation(
        "The S-Paxos evaluation, modelled",
        "We test the claims of the S-Paxos paper (SRDS 2012), and the objections to it, on our "
        "implementation of both protocols, with modelled hosts.",
        tuple(name for name in FIGURES if name not in (*_FAMILY_FIGURES, *_MEASURED_FIGURES)),
        main_figure="throughput_by_clients",
    ),
    ON_REAL_HOSTS: Evaluation(
        "The S-Paxos evaluation, measured",
        "We test the claims of the S-Paxos paper (SRDS 2012) by measuring our implementation of "
        "both protocols. Nothing is modelled, and no cost is assumed.",
        _MEASURED_FIGURES,
        main_figure="real_throughput",
    ),
    "family": Evaluation(
        "Protocols that offload the leader",
        "We compare relays, shared dissemination, rotating owners and groups on identical hosts, "
        "and test their papers' claims.",
        (*_FAMILY_FIGURES, "messages"),
        main_figure="designs",
    ),
}


def suites_of(figure_ids: Iterable[str]) -> list[str]:
    """Return the suites that figures need, each once, in the order in which they run."""
    needed = {suite for figure_id in figure_ids for suite in FIGURES[figure_id].suites}
    return [suite for suite in (*SUITES, *NAMES) if suite in needed]
