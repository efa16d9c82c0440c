"""The scorecard as a whole, on made-up results."""

from pathlib import Path

import pytest

from dashboards.reproduction.claim_evidence import draw_evidence
from experiments.reproduction.claims import CLAIMS, in_groups, scorecard
from experiments.reproduction.groups import MODEL, NOTES, PAPER
from experiments.storage.reproduction_files import Score, read_scores, write_scores
from tests.experiments.reproduction.made_up_points import (
    by_replicas,
    saturating,
    score,
    table,
    with_too_few_clients,
)
from tests.experiments.reproduction.real_hosts.made_up import all_points
from tests.support.results.claim_points import on_ray, with_curves

FAMILY = {
    "family": table(
        "request_bytes", (16, 1024), jpaxos=[9, 2], pigpaxos=[9, 8], compartmentalized=[9, 9]
    )
}


@pytest.fixture(scope="module")
def scores() -> list[Score]:
    """Judge every claim."""
    backends = table("backend", ("simulation", "ray"), jpaxos=[99, 98], spaxos=[95, 92])
    sizes = table("request_bytes", (20, 8192), jpaxos=[70e3, 7e3], spaxos=[170e3, 14e3])
    points = with_curves([8, 14]) | saturating(1000) | on_ray(364e3) | FAMILY
    points["ethernet_100mbit"] = backends.assign(capacity_rps=100.0)
    points["srds12_request_size"] = sizes.assign(limited_by="uplink")
    points["srds12_unloaded"] = table("replicas", (3, 5), jpaxos=[13, 13], spaxos=[10, 10])
    points["java17_replicas"] = table("replicas", (3, 11), jpaxos=[20, 20], spaxos=[45, 90])
    return scorecard(points | all_points())


def test_a_claim_is_judged_only_if_its_suites_have_been_run() -> None:
    needs_nothing = {claim.claim_id for claim in CLAIMS if not claim.suites}
    assert {row["id"] for row in scorecard({})} == needs_nothing
    judged = {row["id"] for row in scorecard(by_replicas())}
    assert "spaxos-ratio" in judged
    assert "jpaxos-saturates" not in judged


@pytest.mark.system
def test_each_claim_has_a_figure_of_its_own_with_the_claimed_value(scores: list[Score]) -> None:
    for of_group in in_groups(scores).values():
        assert len({row["evidence"] for row in of_group} - {None}) == len(of_group)
    assert len(scores) == len(CLAIMS)
    for row in scores:
        figure = draw_evidence(row["evidence"])
        (shape,) = figure.layout.shapes
        mark = row["evidence"].mark
        assert shape[f"{mark.axis}0"] == mark.value
        assert all(len(trace.y) for trace in figure.data)


@pytest.mark.system
def test_a_stored_scorecard_is_read_as_it_was(scores: list[Score], tmp_path: Path) -> None:
    write_scores(tmp_path, scores)
    assert read_scores(tmp_path) == scores


def test_our_checks_and_the_objections_do_not_count_for_the_paper(scores: list[Score]) -> None:
    grouped = in_groups(scores)
    ids = {group: {row["id"] for row in rows} for group, rows in grouped.items()}
    assert {"littles-law", "model-ray"} <= ids[MODEL]
    assert {"formulas", "equal-latency"} <= ids[NOTES]
    assert grouped[PAPER][0]["id"] == "spaxos-ratio"
    assert len(ids[PAPER]) == 10
    assert " of 10 " in PAPER.tally(grouped[PAPER])


def test_a_protocol_family_ratio_is_a_bound_unless_both_sides_are_peaks() -> None:
    assert score("pigpaxos-ratio", FAMILY)["verdict"] == "reproduced"
    assert score("pigpaxos-ratio", with_too_few_clients(FAMILY, "jpaxos"))["verdict"] == "undecided"
    found = score("compartmentalized-ratio", with_too_few_clients(FAMILY, "compartmentalized"))
    assert found["ours"].startswith("at least 4.5 times")
