"""Draws a map of the continents with labelled regions, the sites of cloud data centres.

The map is an ordinary Plotly figure whose x is the longitude and whose y is the latitude.
`labelled_map` chooses the visible part of the world, and adds the labels and the land.
"""

from collections.abc import Mapping
from typing import NamedTuple

import plotly.graph_objects as go

from dashboards.figures.drawing.guides import shaded_area
from dashboards.figures.style import theme
from experiments.text import PLACES, Position, place_name

# Longitude and latitude of each corner, in degrees. A semicolon separates outlines. Simplified from
# the map of Natural Earth, which is in the public domain.
_LAND = (
    "39 -5 41 -15 35 -20 35 -24 28 -33 20 -35 12 -18 14 -11 9 -1 9 4 4 6 -8 4 -13 8 -18 15 -16 24 "
    "-6 36 10 37 11 37 10 34 19 30 22 33 34 31 36 37 28 37 26 39 34 42 42 42 37 45 39 47 34 44 31 "
    "47 28 43 29 41 23 40 24 38 22 36 20 42 13 46 13 44 18 40 17 40 16 38 9 44 3 43 -2 37 -9 37 -9 "
    "43 -1 44 -1 46 -5 49 8 54 9 57 11 58 11 54 20 54 22 57 24 57 23 59 29 60 21 61 22 63 25 65 22 "
    "66 18 63 19 60 16 56 13 55 10 59 6 59 5 62 25 71 40 68 40 66 33 67 37 64 45 67 43 69 46 68 46 "
    "67 54 69 60 68 61 70 69 68 67 71 70 73 73 72 72 66 75 68 73 71 75 73 76 71 82 72 81 74 104 78 "
    "114 76 109 74 127 74 131 71 140 73 161 69 179 69 180 69 180 65 177 65 179 62 164 60 162 55 "
    "157 51 156 57 164 63 160 61 157 61 155 59 142 59 135 55 140 54 141 52 138 46 128 40 129 35 "
    "126 34 125 40 121 39 122 41 118 39 119 37 122 37 119 35 122 32 122 28 116 23 106 20 109 13 "
    "105 9 100 13 99 9 104 1 98 8 97 17 94 16 91 23 87 21 80 16 80 10 78 8 73 21 70 21 66 25 57 26 "
    "48 30 52 24 56 26 60 22 55 17 43 13 35 30 34 28 32 30 43 12 45 10 51 12 49 5 39 -5; -123 49 "
    "-127 51 -134 58 -147 61 -152 59 -151 61 -158 56 -165 54 -157 59 -162 59 -166 62 -161 65 -168 "
    "66 -162 66 -167 68 -157 71 -96 67 -94 69 -96 71 -94 72 -87 67 -86 70 -81 69 -81 67 -86 67 -94 "
    "61 -95 59 -92 57 -82 55 -80 51 -79 53 -80 55 -77 57 -79 59 -78 62 -74 62 -70 61 -68 58 -65 60 "
    "-62 56 -56 54 -57 51 -66 50 -71 47 -65 49 -64 46 -60 46 -65 44 -64 45 -67 45 -71 43 -70 42 "
    "-76 39 -76 37 -76 39 -76 36 -81 31 -80 25 -84 30 -94 30 -97 28 -98 22 -96 19 -91 19 -90 21 "
    "-87 22 -89 16 -85 16 -83 15 -84 11 -82 9 -77 9 -72 12 -72 9 -70 12 -68 11 -62 11 -57 6 -51 4 "
    "-50 0 -40 -3 -35 -7 -39 -13 -41 -22 -48 -25 -54 -34 -58 -34 -57 -36 -58 -38 -65 -41 -63 -43 "
    "-67 -46 -66 -47 -69 -51 -68 -52 -71 -54 -75 -52 -74 -47 -76 -47 -73 -42 -74 -43 -70 -20 -76 "
    "-15 -81 -6 -80 -3 -81 -1 -77 4 -78 8 -81 7 -86 10 -87 13 -104 18 -114 32 -115 30 -109 23 -112 "
    "25 -124 40 -125 48 -123 47 -123 49; 126 -32 118 -35 115 -34 114 -22 121 -20 126 -14 130 -15 "
    "132 -11 136 -12 135 -15 138 -16 141 -17 143 -11 146 -19 153 -25 153 -31 150 -37 144 -39 141 "
    "-38 138 -34 137 -35 138 -33 136 -35 131 -31 126 -32; -47 83 -27 84 -21 83 -31 82 -12 81 -20 "
    "80 -18 80 -20 79 -18 77 -22 77 -19 74 -25 72 -22 71 -26 70 -22 70 -40 65 -43 63 -43 60 -49 61 "
    "-54 67 -51 70 -55 70 -51 71 -56 72 -55 73 -59 76 -73 78 -66 79 -68 80 -63 82 -47 83; -79 72 "
    "-69 71 -67 69 -69 69 -62 67 -64 65 -68 66 -65 63 -69 64 -66 62 -75 65 -79 65 -74 65 -73 68 "
    "-90 71 -89 73 -86 74 -86 73 -82 74 -79 72; 141 -3 148 -6 151 -10 145 -8 143 -9 139 -8 138 -8 "
    "138 -5 133 -4 132 -3 134 -2 131 -1 134 -1 135 -3 137 -2 141 -3; 118 4 119 1 116 -4 110 -3 109 "
    "0 117 7 119 5 118 4; -107 73 -101 70 -102 69 -113 69 -117 70 -114 70 -118 71 -116 71 -119 72 "
    "-118 73 -108 72 -108 73 -107 73; 50 -12 50 -15 47 -25 44 -25 43 -23 44 -16 50 -12; 53 42 50 "
    "45 53 45 53 47 49 46 47 45 50 41 49 38 54 37 53 40 55 41 53 42; 104 -1 106 -3 105 -6 98 2 95 "
    "5 97 5 104 -1; -3 53 -6 57 -5 59 -2 58 -3 56 0 54 2 53 1 51 -6 50 -3 51 -5 52 -5 53 -3 53; "
    "142 39 140 35 131 34 130 32 129 33 133 35 139 38 140 41 142 39; 56 75 69 77 55 72 57 71 51 72 "
    "56 75; -175 67 -170 66 -173 64 -176 65 -180 65 -180 69 -175 67; -15 66 -14 65 -19 63 -23 64 "
    "-24 65 -22 65 -24 66 -15 66; -122 74 -116 73 -120 71 -126 72 -125 74 -122 74; 170 -44 173 -40 "
    "174 -41 173 -44 168 -47 167 -46 170 -44; 123 1 120 -1 123 -1 122 -2 122 -5 121 -3 119 -5 119 "
    "-3 120 1 123 1; -56 51 -57 50 -53 49 -53 48 -54 48 -59 48 -56 51; 177 -40 175 -41 173 -34 179 "
    "-38 177 -40; -69 -53 -65 -55 -70 -55 -75 -53 -71 -54 -69 -53; 108 -6 116 -8 112 -8 105 -7 108 "
    "-6; 143 53 145 49 143 48 144 46 142 48 142 53 143 54 143 53; -82 23 -74 20 -78 21 -82 23 -85 "
    "22 -82 23; 145 44 143 42 140 43 142 46 145 44; 122 18 122 14 124 13 122 14 120 16 121 19 122 "
    "18; -6 54 -9 52 -10 54 -7 55 -6 54; -100 73 -97 73 -98 71 -102 73 -100 73; 126 8 125 6 123 7 "
    "125 10 126 8; -84 65 -80 64 -86 63 -87 64 -86 66 -84 65; 148 -41 148 -43 146 -44 145 -41 148 "
    "-41"
)

_NORTH_MAX_DEGREES = 84
"""No land lies further north."""
_MARGIN_DEGREES = 18
"""The space around the outermost regions."""
_ASPECT = 3.2
"""Width of a map, relative to its height."""
_LABEL_PIXELS = 76
"""Height of a row of labels."""


class _View(NamedTuple):
    """The part of the world that a map shows, in degrees."""

    west: float
    north: float
    width: float
    height: float

    @property
    def south(self) -> float:
        """The latitude of the lower edge."""
        return self.north - self.height


def labelled_map(title: str, labels: Mapping[str, str]) -> go.Figure:
    """Return a map of some `PLACES`, each with its name and its label, which is HTML.

    The labels form one row above the map and one below it, so that neighbours cannot overlap. A
    line leads from each label to its region.
    """
    view = _view_of([PLACES[region] for region in labels])
    axis = {"visible": False, "constrain": "domain"}
    figure = theme.figure(
        title,
        showlegend=False,
        height=theme.HEIGHT_PIXELS + _LABEL_PIXELS,
        margin={"l": 0, "r": 0, "t": _LABEL_PIXELS + theme.TITLE_PIXELS + 8, "b": _LABEL_PIXELS},
        xaxis={**axis, "range": [view.west, view.west + view.width]},
        yaxis={**axis, "range": [view.south, view.north], "scaleanchor": "x"},
    )
    # Positions sort by their latitude. The southern half of the labels goes below the map.
    regions_from_south = sorted(labels, key=lambda region: PLACES[region])
    from_south = [(region, labels[region]) for region in regions_from_south]
    half = len(labels) // 2
    _add_labels(figure, view, dict(from_south[:half]), is_above=False)
    _add_labels(figure, view, dict(from_south[half:]), is_above=True)
    return figure.add_trace(land())


def _view_of(positions: list[Position]) -> _View:
    """Return a view around some positions, widened or heightened towards the ratio `_ASPECT`."""
    longitudes = [position.longitude for position in positions]
    latitudes = [position.latitude for position in positions]
    width = max(longitudes) - min(longitudes) + 2 * _MARGIN_DEGREES
    height = max(latitudes) - min(latitudes) + 2 * _MARGIN_DEGREES
    width = max(width, min(_ASPECT * height, 360))
    height = max(height, width / _ASPECT)
    # Centre the view on the middle of the positions.
    west = (min(longitudes) + max(longitudes) - width) / 2
    north = (min(latitudes) + max(latitudes) + height) / 2
    return _View(west, min(north, _NORTH_MAX_DEGREES), width, height)


def _add_labels(
    figure: go.Figure, view: _View, labels: Mapping[str, str], *, is_above: bool
) -> None:
    """Spread labels evenly above or below the map, and draw a line from each to its region."""
    from_west = sorted(labels, key=lambda region: PLACES[region].longitude)
    for index, region in enumerate(from_west):
        share_of_width = (index + 0.5) / len(from_west)
        figure.add_shape(
            type="line",
            x0=PLACES[region].longitude,
            y0=PLACES[region].latitude,
            x1=view.west + share_of_width * view.width,
            y1=view.north if is_above else view.south,
            line={"color": theme.MUTED, "width": 1},
            layer="below",
        )
        figure.add_annotation(
            text=f"<b>{place_name(region)}</b><br>{labels[region]}",
            x=share_of_width,
            xref="x domain",
            xanchor="center",
            y=1 if is_above else 0,
            yref="y domain",
            yanchor="bottom" if is_above else "top",
            showarrow=False,
        )


def land() -> go.Scatter:
    """Return a trace of the continents: x is the longitude and y the latitude."""
    x: list[int | None] = []
    y: list[int | None] = []
    for outline in _LAND.split(";"):
        numbers = [int(number) for number in outline.split()]
        x += [*numbers[::2], None]  # Plotly ends a polygon at None.
        y += [*numbers[1::2], None]
    return shaded_area(x, y, "land").update(showlegend=False)
