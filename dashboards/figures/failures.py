"""Keeps a figure that cannot be drawn from taking a whole report or page with it."""

from collections.abc import Callable
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.style import theme
from experiments.storage import ResultsError


class Failure(NamedTuple):
    """A figure that could not be drawn."""

    title: str
    reason: str

    @property
    def heading(self) -> str:
        """A sentence that names the figure, without a full stop."""
        return f'The figure "{self.title}" cannot be drawn'


def attempt(plot: theme.FigureType[...], draw: Callable[[], go.Figure]) -> go.Figure | Failure:
    """Return the figure of `plot` that `draw` returns or, if that raises an error, the reason."""
    try:
        return draw()
    except ResultsError as error:
        return Failure(plot.title, f"{error}.")
    except Exception as error:
        raised = f"{type(error).__name__}: {error}"
        return Failure(plot.title, f"This is a bug in Paxoscope ({raised}).")
