"""The page with the claims of the paper. Each has a card with its verdict and a figure."""

import json
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages import findings, paper
from dashboards.app.result_index import ResultIndex
from experiments.reproduction.claims import CLAIMS
from experiments.reproduction.figures import FIGURES
from tests.dashboards.app.browsing import Site, open_site
from tests.dashboards.report.test_reproduction_report import write_suite
from tests.dashboards.result_set import failed, runs_of
from tests.support.page_content import drawn_by_code, graphs, texts

pytestmark = pytest.mark.slow

SCORES = [
    {
        "id": claim_id,
        "claim": f"Claim <b>{claim_id}</b>",
        "paper": "70",
        "ours": "71",
        "verdict": verdict,
        "reason": "because",
    }
    for claim_id, verdict in (
        ("littles-law", "reproduced"),
        ("jpaxos-peak", "trend"),
        ("spaxos-ratio", "not reproduced"),
        ("of another time", "not measured"),
        ("of the model", "fitted"),
    )
]


def write_reproduction(root: Path, name: str = "rep", clients: Sequence[int] = (10, 100)) -> Path:
    """Write a reproduction of some claims and one suite."""
    folder = root / name
    folder.mkdir()
    (folder / "scorecard.json").write_text(json.dumps(SCORES))
    write_suite(folder, "srds12_clients", runs_of(clients=tuple(clients)))
    return folder


@pytest.fixture
def reproduced(browser: Browser, tmp_path: Path) -> Iterator[Site]:
    """Serve a folder with a reproduction, and another whose scorecard is broken."""
    write_reproduction(tmp_path)
    (write_reproduction(tmp_path, "worse") / "scorecard.json").write_text("[{}")
    with open_site(browser, tmp_path) as site:
        yield site


def test_every_claim_and_figure_exists() -> None:
    claims = {claim.claim_id for claim in CLAIMS}
    assert {*paper.HEADLINES, *paper.FIGURE_BY_CLAIM} <= claims
    assert set(paper.FIGURE_BY_CLAIM.values()) <= {
        each.figure_id for each in FIGURES.values() if each.suites
    }


def test_the_headline_claim_comes_first_and_markup_is_escaped(tmp_path: Path) -> None:
    write_reproduction(tmp_path)
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    assert "1 of 3 claims are reproduced, 1 as a trend" in text
    assert text.index("Claim <b>spaxos-ratio</b>") < text.index("Claim <b>littles-law</b>")
    assert "quick" not in text


def test_the_first_page_says_how_many_claims_hold(tmp_path: Path) -> None:
    write_reproduction(tmp_path)
    text = texts(findings.layout(ResultIndex(tmp_path), ""))
    assert all(fact in text for fact in ("1 of 3", "Claim <b>spaxos-ratio</b>", "71"))


def test_a_quick_reproduction_shows_how_to_complete_it(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    (folder / "kind.json").write_text('{"quick": true, "backend": "simulation"}')
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    assert "quick: short runs, one repeat" in text
    assert f"paxoscope reproduce --quick --backend simulation --out {folder}" in text


def test_without_a_reproduction_the_page_shows_how_to_run_one(tmp_path: Path) -> None:
    assert "paxoscope reproduce --quick" in texts(paper.layout(ResultIndex(tmp_path), ""))


def test_each_card_draws_its_figure(reproduced: Site) -> None:
    page = reproduced.open("/paper", folder="rep")
    expect(page.locator(".js-plotly-plot .gtitle")).to_have_count(2)  # Two claims have results.
    page.get_by_role("combobox", name="Reproduction").click()
    page.get_by_role("option", name="worse").click()
    expect(page.get_by_text("not a scorecard")).to_be_visible()


def test_the_code_of_a_figure_draws_the_same_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_reproduction(tmp_path)
    results = ResultIndex(tmp_path)
    shown = paper._figure(results, "rep", "jpaxos-peak", FIGURES["throughput_by_clients"])
    (drawn,), (again,) = (graphs(shown).values(), drawn_by_code(shown, monkeypatch).values())
    assert drawn.data == again.data


def test_a_figure_without_valid_runs_says_so(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    runs = runs_of(("jpaxos",), clients=(1,), repeats=1)
    write_suite(folder, "srds12_unloaded", failed(runs, 0, outcome="no quorum"))
    results = ResultIndex(tmp_path)
    shown = paper._figure(results, "rep", "latency", FIGURES["latency_without_load"])
    assert "No run of this figure is valid" in texts(shown)


def test_a_claim_shows_the_warnings_about_its_runs(tmp_path: Path) -> None:
    runs = runs_of(clients=(10, 1_000)).assign(duration_s=60.0, warmup_s=20.0)
    runs["capacity_rps"] = runs["throughput_rps"]  # So no peak has a warning.
    is_alone = (runs["protocol"] == "jpaxos") & (runs["clients"] == 10)
    folder = write_reproduction(tmp_path)
    write_suite(folder, "srds12_clients", runs[~is_alone | (runs["repeat"] == 0)])
    assert len(paper._warnings(ResultIndex(tmp_path), "rep", "jpaxos-peak"))
