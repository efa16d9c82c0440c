"""A `SweepCache`: what the views of one sweep share, so that a new view repeats no work."""

from collections import OrderedDict
from collections.abc import Callable
from functools import cached_property, lru_cache
from threading import Lock

import plotly.graph_objects as go

from dashboards.figures.failures import Failure
from dashboards.figures.headline import has_whole_curves
from dashboards.figures.selection.choices import FigureChoice
from dashboards.report import cards, first_screen
from dashboards.report.cards import Card
from experiments.analysis import OperatingPoint, Sweep

_OPERATING_POINTS_MAX = 8
_FIGURES_MAX = 32
"""Readers can type any number, so only the latest results are kept."""


class SweepCache:
    """A sweep at the latest operating points, and its latest figures, which callers share."""

    def __init__(self, sweep: Sweep) -> None:
        self.sweep = sweep
        self.at = lru_cache(_OPERATING_POINTS_MAX)(sweep.at)
        self.first_figures: _Drawings[go.Figure | Failure] = _Drawings(first_screen.draw, self)
        self.cards: _Drawings[Card | Failure] = _Drawings(cards.draw, self)

    @cached_property
    def has_whole_curves(self) -> bool:
        """Whether the sweep has several rates per protocol, and varies nothing else."""
        points = self.sweep.points
        return not points.empty and has_whole_curves(
            points, self.sweep.table().question, self.sweep.context
        )

    def sweep_of(self, choice: FigureChoice) -> Sweep:
        """Return the sweep at the operating point among a figure's arguments."""
        return self.at(OperatingPoint.taken_from(dict(choice.options)))


class _Drawings[T]:
    """Figures by their choice, drawn on first use. A thread waits for the one that is drawing."""

    def __init__(self, draw: Callable[[FigureChoice, Sweep], T], cache: SweepCache) -> None:
        self._draw = draw
        self._cache = cache
        self._drawn: OrderedDict[str, T] = OrderedDict()
        self._lock = Lock()

    def __contains__(self, choice: FigureChoice) -> bool:
        return _key_of(choice) in self._drawn

    def __getitem__(self, choice: FigureChoice) -> T:
        key = _key_of(choice)
        with self._lock:
            if key not in self._drawn:
                self._drawn[key] = self._draw(choice, self._cache.sweep_of(choice))
            self._drawn.move_to_end(key)
            if len(self._drawn) > _FIGURES_MAX:
                self._drawn.popitem(last=False)
            return self._drawn[key]


def _key_of(choice: FigureChoice) -> str:
    return f"{choice.plot.__name__} {choice.options}"
