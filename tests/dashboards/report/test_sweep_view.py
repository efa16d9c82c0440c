"""An address is the serialization of a view, and its numbers are read as `--set` reads them."""

from urllib.parse import urlencode

import pytest

from dashboards.report.sweep_view import At, SweepView


@pytest.mark.parametrize(
    ("typed", "rate_rps"),
    [("1,200", 1200), ("2k", 2000), ("1e2", 100), ("62.5", 62.5), (" 1 000 req/s", 1000)],
)
def test_a_typed_rate_is_read_like_a_setting(typed: str, rate_rps: float) -> None:
    assert SweepView.parse(urlencode({"rate_rps": typed})).numbers == {At.RATE: rate_rps}


def test_a_typed_limit_may_have_a_unit() -> None:
    assert SweepView.parse("p99_limit_ms=0.1+s").numbers == {At.LIMIT: 100}


@pytest.mark.parametrize("typed", ["62,5", "0", "-1", "soon", "nan", "1e99", "1e999999999"])
@pytest.mark.parametrize(("at", "key"), [(At.RATE, "rate_rps"), (At.LIMIT, "p99_limit_ms")])
def test_any_other_number_is_refused_by_name(typed: str, at: At, key: str) -> None:
    view = SweepView.parse(urlencode({"at": at, key: typed}))
    assert (view.at, view.numbers) == (at, {})
    assert typed in view.refusal


@pytest.mark.parametrize(
    ("query", "view"),
    [
        ("?folder=a&p99_limit_ms=0.0", SweepView("a", at=At.PEAK)),
        ("folder=a&baseline=", SweepView("a", "")),
        ("rate_rps=250.0&percentile=x", SweepView(at=At.RATE, numbers={At.RATE: 250})),
        (
            "where.replicas=5&cell=5_100&requests=slowest&scale=x&point=ab",
            SweepView(
                where={"replicas": "5"}, cell="5_100", switches={"requests": "slowest"}, point="ab"
            ),
        ),
    ],
)
def test_addresses_of_earlier_releases_keep_their_view(query: str, view: SweepView) -> None:
    assert SweepView.parse(query) == view == SweepView.parse(view.query)
