"""Writes figures into the manual's folder of images."""

from collections.abc import Mapping
from pathlib import Path

import plotly.graph_objects as go

from dashboards.export import images

FOLDER = Path(__file__).parents[1] / "images"
_DPI = 140


def save(figures: Mapping[str, go.Figure], width_cm: float = 14.0) -> None:
    """Replace the images with these file names."""
    images.save({FOLDER / name: figure for name, figure in figures.items()}, width_cm, _DPI)
