import json
import math
from itertools import product

import numpy as np
import pandas as pd
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.notation.formatting import MISSING_VALUE, format_si, format_significant
from dashboards.figures.style import theme
from dashboards.figures.style.theme import padded_log_axis
from experiments.analysis.estimates.estimate import Estimate
from experiments.text.numbers import estimate_text, measure_text


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (0, "0"),
        (0.0123, "0.0123"),
        (0.54, "0.540"),
        (12, "12.0"),
        (909.4, "909"),
        (12_345, "12,345"),
        (-1.5, "-1.50"),
        (-1e300, "-1.00e+300"),
        (1e-300, "1.00e-300"),
        (math.nan, MISSING_VALUE),
        (math.inf, MISSING_VALUE),
    ],
)
def test_numbers_have_three_significant_digits_and_are_short(value: float, text: str) -> None:
    assert format_significant(value) == text


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (999, "999 requests/s"),
        (1_000, "1.00 k requests/s"),
        (1_234_567, "1.23 M requests/s"),
        (2.5e9, "2.50 G requests/s"),
    ],
)
def test_si_numbers_have_a_prefix_and_a_unit(value: float, text: str) -> None:
    assert format_si(value, "requests/s") == text


@pytest.mark.parametrize(
    ("found", "text"),
    [
        ((0.29, 0.29, 1.11), "0.290 s (0.290-1.11)"),
        ((12.34, 12.34, 12.34), "12.3 s"),
        ((12.34, 12.335, 12.342), "12.3 s"),
        ((2.0, 1.0, math.inf), "2.00 s (1.00-\N{INFINITY})"),
        ((math.nan, math.nan, math.nan), "- s"),
    ],
)
def test_a_median_has_its_interval_if_it_is_visible(
    found: tuple[float, float, float], text: str
) -> None:
    shown = estimate_text(Estimate(*found), "s")
    assert shown == text.replace("-", "\N{EN DASH}")


def test_the_ends_of_an_interval_have_three_digits_like_its_median() -> None:
    point = {"throughput_rps": 1.2e6, "throughput_rps_low": 900_123, "throughput_rps_high": 1.3e6}
    shown = measure_text(point, "throughput_rps", "requests/s")
    assert shown == "1,200,000 requests/s (900,000\N{EN DASH}1,300,000)"


def test_each_protocol_has_its_own_colour() -> None:
    protocols = ("jpaxos", "spaxos", "multipaxos", "one-of-the-readers-own")
    assert len({theme.colour(protocol) for protocol in protocols}) == len(protocols)


def test_an_unknown_protocol_is_shown_by_its_escaped_id() -> None:
    assert theme.label("<raft>") == "&lt;raft&gt;"


def test_a_colour_can_have_any_opacity() -> None:
    assert theme.with_opacity("spaxos", 0) == "rgba(213, 94, 0, 0)"
    assert theme.with_opacity("spaxos", 0.25) == "rgba(213, 94, 0, 0.25)"
    assert theme.with_opacity("spaxos", 1) == theme.colour("spaxos")


def test_no_two_hosts_of_a_large_run_look_alike() -> None:
    looks = {json.dumps(theme.host_line(host)) for host in range(31)}
    assert len(looks) == 31
    assert len({theme.host_line(host)["color"] for host in range(7)}) == 7


def _luminance(colour: str) -> float:
    """Return the relative luminance of a colour such as `#0072B2`, as WCAG 2 defines it."""
    shares = [int(colour[start : start + 2], 16) / 255 for start in (1, 3, 5)]
    linear = [x / 12.92 if x <= 0.04045 else ((x + 0.055) / 1.055) ** 2.4 for x in shares]
    return float(np.dot(linear, (0.2126, 0.7152, 0.0722)))


def _contrast(one: str, other: str) -> float:
    """Return the contrast ratio of WCAG 2, from 1 to 21."""
    dark, light = sorted((_luminance(one), _luminance(other)))
    return (light + 0.05) / (dark + 0.05)


@pytest.mark.parametrize("scheme", theme.SCHEMES.values(), ids=theme.SCHEMES)
def test_lines_and_texts_have_the_contrast_that_wcag_requires(scheme: theme.Scheme) -> None:
    """3:1 for graphical objects (1.4.11), 4.5:1 for text (1.4.3)."""
    for colour in (*theme.COLOURS, *theme.HOST_COLOURS, theme.MUTED):
        assert _contrast(colour, scheme.paper) >= 3, colour
    for ink in (scheme.ink, scheme.muted):
        assert _contrast(ink, scheme.paper) >= 4.5, ink


def _blend(colour: str, paper: str, opacity: float) -> str:
    """Return the colour that results from drawing `colour` on `paper` with this opacity."""
    pairs = [
        (int(colour[start : start + 2], 16), int(paper[start : start + 2], 16))
        for start in (1, 3, 5)
    ]
    return "#" + "".join(f"{round(opacity * a + (1 - opacity) * b):02x}" for a, b in pairs)


@pytest.mark.parametrize("scheme", theme.SCHEMES, ids=theme.SCHEMES)
def test_hatching_is_visible_on_every_colour_in_both_schemes(scheme: str) -> None:
    template = theme.TEMPLATES[scheme]
    stripes = template.data.bar[0].marker.pattern.fgcolor
    assert theme.hatching([True])["fgopacity"] == 1
    for colour, opacity in product(theme.COLOURS, (0.5, 1.0)):
        ground = _blend(colour, template.layout.paper_bgcolor, opacity)
        assert _contrast(stripes, ground) >= 3, (colour, opacity)


def test_the_protocols_of_the_tutorials_differ_in_colour() -> None:
    names = ("chain", "primary_backup", "jpaxos", "spaxos")
    assert len({*map(theme.colour, names)}) == len(names)


def test_the_templates_of_both_schemes_differ_only_in_colours() -> None:
    light, dark = (
        json.dumps(each.to_plotly_json(), default=list) for each in theme.TEMPLATES.values()
    )
    assert light != dark
    for of_light, of_dark in zip(*theme.SCHEMES.values(), strict=True):
        dark = dark.replace(of_dark, of_light)
    assert light == dark


def test_plotly_knows_the_templates_by_name() -> None:
    figure = theme.figure("").update_layout(template="paxoscope-dark")
    assert figure.layout.template.layout.paper_bgcolor == theme.SCHEMES["dark"].paper


@pytest.mark.parametrize(
    ("values", "dtick"),
    [([1, 1_000], "D2"), ([1, 100_000], 1), ([1, math.nan, 9], "D2"), ([math.nan], "D2")],
)
def test_a_long_logarithmic_axis_has_fewer_labels(values: list[float], dtick: str | int) -> None:
    assert theme.log_axis("Clients (count)", values)["dtick"] == dtick


def test_error_bars_span_the_interval_of_a_measure() -> None:
    rows = pd.DataFrame({"x_low": [1.0, 5.0], "x": [2.0, 5.0], "x_high": [4.0, 5.0]})
    bars = theme.interval(rows, "x")
    assert (list(bars["arrayminus"]), list(bars["array"])) == ([1, 0], [2, 0])
    assert bars["visible"]


def test_a_single_repeat_has_no_error_bars() -> None:
    rows = pd.DataFrame({"x_low": [5.0], "x": [5.0], "x_high": [5.0]})
    assert not theme.interval(rows, "x")["visible"]


VALUES = st.lists(st.floats(1e-5, 1e9), min_size=1, max_size=5)


@given(VALUES)
def test_the_axis_has_a_label_below_and_above_all_values(values: list[float]) -> None:
    low, high = (10**end for end in padded_log_axis("Latency (ms)", values)["range"])
    assert low <= min(values) * (1 + 1e-9)
    assert high >= max(values) * (1 - 1e-9)
    assert low < high
    for end in (low, high):
        assert end / 10 ** math.floor(math.log10(end) + 1e-9) == pytest.approx(1) or any(
            end / 10 ** math.floor(math.log10(end)) == pytest.approx(digit) for digit in (2, 5)
        )


@pytest.mark.parametrize(
    ("values", "ticks"),
    [
        ([3.3, 3.6], [2, 3, 4, 5]),
        ([12, 15], [10, 12, 14, 16, 18, 20]),
        ([0.06, 0.09], [0.05, 0.06, 0.07, 0.08, 0.09, 0.1]),
    ],
)
def test_a_short_logarithmic_axis_has_more_ticks(values: list[float], ticks: list[float]) -> None:
    assert padded_log_axis("Latency (ms)", values)["tickvals"] == pytest.approx(ticks)


def test_the_axis_ignores_nan_and_0() -> None:
    assert padded_log_axis("x (s)", [math.nan, 0.0, 3.0])["range"] == pytest.approx(
        [math.log10(2), math.log10(5)]
    )
    assert "range" not in padded_log_axis("x (s)", [math.nan])
