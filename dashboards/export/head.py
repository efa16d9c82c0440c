"""Lays out the legend and the printed values above the panels of a print figure.

Sizes are in pixels.
"""

import plotly.graph_objects as go

from dashboards.export.print_style import SMALL_TEXT
from dashboards.export.text_size import height_of, width_of, wrap
from dashboards.figures.drawing.grid import NOTES, facts_of
from dashboards.figures.style import theme
from experiments.text import figure_text

_LEGEND_ROW, _LEGEND_SYMBOL = 13, 43
"""Height of a row of the legend, and the width of an entry without its name."""
_LEGEND_PADDING = 8
"""Plotly's padding above the first row of a legend."""
_SIDE_MARGINS, _GAP_BELOW_NOTES = 6, 3


class Head:
    """The legend and the notes of a figure of some width. `place` adds them to the figure."""

    def __init__(self, figure: go.Figure, width: float) -> None:
        self._figure = figure
        figure.layout.annotations = [n for n in figure.layout.annotations if n.name != NOTES]
        self._legends = _fill_legends(figure, width - _SIDE_MARGINS)
        notes = map(figure_text, facts_of(figure).get("notes", ()))
        self._notes = wrap("<br>".join(notes), width - _SIDE_MARGINS, SMALL_TEXT)
        rows_height = sum(self._legends.values())
        self._legend_height = _LEGEND_PADDING + rows_height if rows_height else 0
        notes_height = height_of(self._notes, SMALL_TEXT) + _GAP_BELOW_NOTES if self._notes else 0
        self.height = self._legend_height + notes_height

    def place(self, figure_height: float) -> None:
        """Put the legend and the notes at the top of a figure of this height."""
        top = 0.0
        for name, height in self._legends.items():
            self._figure.layout[name].y = 1 - top / figure_height
            top += height
        if self._notes:
            self._figure.add_annotation(
                text=self._notes, name=NOTES, font_size=SMALL_TEXT, showarrow=False, borderpad=0,
                x=0.5, xref="paper", xanchor="center",
                y=1 - self._legend_height / figure_height, yref="paper", yanchor="top",
            )  # fmt: skip


def _fill_legends(figure: go.Figure, width: float) -> dict[str, float]:
    """Pack the legend entries into rows. Return each row's height by its layout name.

    Each row is a legend of its own. In one legend, Plotly would give every entry the width of the
    longest, and every row twice the height of its text.
    """
    entries = [trace for trace in figure.data if trace.showlegend is not False and trace.name]
    if figure.layout.showlegend is False or not entries:
        figure.layout.showlegend = False  # Otherwise Plotly shows entries without a name.
        return {}
    figure.update_traces(legendgroup=None, showlegend=False)
    heights: dict[str, float] = {}
    free_width = 0.0
    for trace in entries:
        text = wrap(trace.name, width - _LEGEND_SYMBOL, SMALL_TEXT)
        lines = 1 + text.count("<br>")
        entry_width = _LEGEND_SYMBOL + width_of(text, SMALL_TEXT) if lines == 1 else width
        if entry_width > free_width:
            row = f"legend{len(heights) + 1}" if heights else "legend"
            heights[row] = lines * _LEGEND_ROW
            free_width = width
        free_width -= entry_width
        trace.update(name=text, showlegend=True, legend=row)
    figure.layout.legend = None
    look = {
        "orientation": "h", "traceorder": "normal", "font": {"size": SMALL_TEXT},
        "x": 0.5, "xanchor": "center", "yanchor": "top", "bgcolor": theme.CLEAR,
    }  # fmt: skip
    figure.update_layout(dict.fromkeys(heights, look))
    return heights
