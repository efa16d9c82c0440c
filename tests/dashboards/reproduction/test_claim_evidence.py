"""The figure on the card of a claim."""

import pytest

from dashboards.reproduction.claim_evidence import draw_evidence
from experiments.reproduction.claim import series_of
from experiments.storage.claim_evidence import Evidence, Mark, Series


@pytest.mark.parametrize(
    ("values", "labelled"),
    [
        ((3, 7, 11), (3, 7, 11)),
        ((5,), (5,)),
        ((3, 4, 5, 51), None),
        ((37_570, 56_020, 58_680, 62_480, 137_900, 204_840), None),
    ],
)
def test_each_value_has_a_tick_only_if_their_labels_fit(
    values: tuple[int, ...], labelled: tuple[int, ...] | None
) -> None:
    series = series_of("JPaxos", "jpaxos", dict.fromkeys(values, 1.0))
    evidence = Evidence(x_title="x", y_title="y", series=(series,), mark=Mark("claim", "y", 1))
    assert draw_evidence(evidence).layout.xaxis.tickvals == labelled


def test_the_interval_of_a_lower_bound_does_not_stretch_the_figure() -> None:
    bounds, intervals = ("exact", "at least"), ((3.0, 5.5), (0.1, 52.0))
    series = Series("S-Paxos", "spaxos", (7, 11), (4.0, 2.6), bounds, intervals=intervals)
    evidence = Evidence(x_title="x", y_title="y", series=(series,), mark=Mark("claim", "y", 5))
    assert draw_evidence(evidence).data[0].error_y.array == (1.5, 0)
