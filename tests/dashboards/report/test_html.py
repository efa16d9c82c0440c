"""Figures that are embedded in a report."""

from dashboards.figures.style import theme
from dashboards.report.html import embed_figure


def test_an_embedded_figure_has_no_title_and_the_original_keeps_it() -> None:
    figure = theme.figure("A title of its own")
    top = figure.layout.template.layout.margin.t
    html = embed_figure(figure)
    assert "A title of its own" not in html
    assert f'"margin":{{"t":{top - theme.TITLE_PIXELS}}}' in html
    assert figure.layout.title.text == "A title of its own"
    assert figure.layout.margin.t is None


def test_an_embedded_figure_has_no_upload_button() -> None:
    assert '"showSendToCloud": false' in embed_figure(theme.figure("x"))


def test_an_embedded_figure_has_no_row_names() -> None:
    figure = theme.figure("").add_scatter(x=[1], y=[2], customdata=["the name of a row"])
    assert "the name of a row" not in embed_figure(figure)
    assert figure.data[0].customdata == ("the name of a row",)
