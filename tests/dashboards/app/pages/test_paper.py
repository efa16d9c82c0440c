"""The page with the claims of the paper. Each has a row, which unfolds to its reasons."""

import json
import os
import re
from collections.abc import Iterator
from itertools import permutations
from pathlib import Path
from typing import Any, Literal

import msgspec
import pytest
from dash import html
from playwright.sync_api import Browser, expect

from dashboards.app.pages import paper, so_far
from dashboards.app.result_index import ResultIndex
from dashboards.reproduction import reproduction_report
from dashboards.reproduction.claim_table import built_in_side
from experiments.reproduction.claims import Points, in_groups
from experiments.reproduction.groups import MEANINGS, MODEL, PAPER, REAL_HOSTS
from experiments.storage.reproduction_files import read_scores, write_scores
from tests.dashboards.app.browsing import Site, open_site
from tests.experiments.reproduction.made_up_points import by_replicas, score
from tests.experiments.reproduction.real_hosts.made_up import all_points, cluster
from tests.support.page_content import drawn_by_code, graphs, texts
from tests.support.pages.contrast import LOWEST_CONTRAST
from tests.support.results.folders import SCORES, write_reproduction, write_suite
from tests.support.results.measurement import peak_runs, write_measurement
from tests.support.results.result_set import failed, runs_of

MEASURED = {"evaluation": "measured", "hardware": msgspec.to_builtins(cluster())}


@pytest.fixture
def reproduced(browser: Browser, tmp_path: Path) -> Iterator[Site]:
    """Serve a folder with a reproduction, and another whose scorecard is broken."""
    write_reproduction(tmp_path)
    (write_reproduction(tmp_path, "worse") / "scorecard.json").write_text("[{}")
    with open_site(browser, tmp_path) as site:
        yield site


@pytest.mark.system
def test_claims_are_shown_in_their_groups_and_markup_is_escaped(tmp_path: Path) -> None:
    write_reproduction(tmp_path)
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    in_order = [
        *("0 of 4", PAPER.claimant, "Claim <b>spaxos-ratio</b>", "Heidi Howard"),
        *(MODEL.title, "1 of 1", MODEL.claimant, "Claim <b>littles-law</b>"),
    ]
    places = [text.index(part) for part in in_order]
    assert places == sorted(places)
    assert "quick" not in text


@pytest.mark.system
def test_only_the_scorecard_of_an_earlier_release_is_called_out_of_date(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    assert "out of date" in texts(paper.layout(ResultIndex(tmp_path), ""))
    write_scores(folder, [score("spaxos-ratio", by_replicas())])
    assert "out of date" not in texts(paper.layout(ResultIndex(tmp_path), ""))


@pytest.mark.system
def test_a_number_with_a_caveat_is_marked(tmp_path: Path) -> None:
    ratio = score("spaxos-ratio", by_replicas())
    write_scores(write_reproduction(tmp_path), [ratio])
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    assert f"{ratio['ours']}\N{NO-BREAK SPACE}\N{DAGGER}" in text
    assert f"\N{DAGGER} {ratio['caveat']}" in text


def test_a_row_draws_the_numbers_behind_its_verdict(tmp_path: Path) -> None:
    write_scores(write_reproduction(tmp_path), [score("spaxos-ratio", by_replicas())])
    (drawn,) = graphs(paper._figure_of_claim(ResultIndex(tmp_path), "rep", "spaxos-ratio")).values()
    assert drawn.data[0].y[-1] == pytest.approx(5.4)
    assert drawn.layout.shapes[0].y0 == 5


@pytest.mark.system
def test_a_quick_reproduction_shows_how_to_complete_it(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    (folder / "kind.json").write_text('{"quick": true, "backend": "simulation"}')
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    assert "quick: fewer" in text
    assert f"paxoscope reproduce --quick --backend simulation --out {folder}" in text


def test_the_page_offers_each_reproduction_until_it_exists(tmp_path: Path) -> None:
    def offered() -> list[str]:
        text = texts(so_far.paper_layout(ResultIndex(tmp_path), ""))
        return re.findall(r"paxoscope (reproduce (?:measured )?)--quick", text)

    assert offered() == ["reproduce measured ", "reproduce "]
    _write_scores(tmp_path / "modelled", "spaxos-ratio", by_replicas())
    assert offered() == ["reproduce measured "]
    _write_scores(tmp_path / "measured", "real-spaxos-ratio", all_points(), **MEASURED)
    assert offered() == []


def test_a_measurement_is_shown_before_a_later_model_once_it_has_a_verdict(tmp_path: Path) -> None:
    _write_scores(tmp_path / "measured", "real-spaxos-ratio", all_points(), **MEASURED)
    os.utime(tmp_path / "measured" / "scorecard.json", (0, 0))
    _write_scores(tmp_path / "modelled", "spaxos-ratio", by_replicas())
    assert "Z80" in texts(paper.layout(ResultIndex(tmp_path), ""))
    write_scores(tmp_path / "measured", [])
    os.utime(tmp_path / "measured" / "scorecard.json", (0, 0))
    assert "Z80" not in texts(paper.layout(ResultIndex(tmp_path), ""))


def test_the_page_has_the_headline_of_the_report(tmp_path: Path) -> None:
    folder = write_measurement(tmp_path)
    headline = reproduction_report.opening(folder, []).headline
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    for part in (headline.finding, headline.loads, *headline.premises):
        assert part
        assert part in text


def test_tags_verdicts_and_ranges_are_explained(browser: Browser, tmp_path: Path) -> None:
    runs = peak_runs()
    folder = write_measurement(tmp_path, runs.assign(background_cpu_share=0.77))
    with open_site(browser, tmp_path) as site:
        page = site.open("/paper")
        tag = page.locator(".verdicts details", has_text="busy machine").last
        expect(tag).not_to_contain_text("77%", use_inner_text=True)
        tag.locator("summary").click()
        expect(tag).to_contain_text("77%", use_inner_text=True)
        legend = page.locator(".claims .footnote").first.inner_text()
    assert "95% confidence interval" in legend
    for row in in_groups(read_scores(folder))[REAL_HOSTS]:
        assert MEANINGS[row["verdict"]] in legend


def test_a_row_unfolds_to_its_reasons_and_its_figure(reproduced: Site) -> None:
    ratio = score("spaxos-ratio", by_replicas())
    write_scores(reproduced.results.root / "rep", [ratio])
    page = reproduced.open("/paper", folder="rep")
    expect(page.locator(".main-figures .js-plotly-plot").first).to_be_visible()
    expect(page.get_by_text(ratio["reason"])).to_be_hidden()
    expect(page.locator(".reasons .js-plotly-plot")).to_have_count(0)
    page.locator("summary.row").click()
    expect(page.get_by_text(ratio["reason"])).to_be_visible()
    expect(page.locator(".reasons .js-plotly-plot")).to_be_visible()
    page.get_by_role("combobox", name="Reproduction").click()
    page.get_by_role("option", name="worse").click()
    expect(page.get_by_text("not a scorecard")).to_be_visible()


@pytest.mark.long
@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_verdicts_have_enough_contrast(reproduced: Site, scheme: Literal["light", "dark"]) -> None:
    reproduced.page.emulate_media(color_scheme=scheme)
    page = reproduced.open("/paper", folder="rep")
    expect(page.locator("summary.row").first).to_be_visible()
    contrast, text = page.evaluate(LOWEST_CONTRAST)
    assert contrast >= 4.5, text


@pytest.mark.long
def test_the_code_of_a_figure_draws_the_same_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_reproduction(tmp_path)
    shown = paper.layout(ResultIndex(tmp_path), "")
    drawn, again = graphs(shown).values(), drawn_by_code(shown, monkeypatch).values()
    assert [figure.data for figure in drawn] == [figure.data for figure in again] != []


@pytest.mark.system
def test_suites_that_are_invalid_or_damaged_do_not_hide_the_verdicts(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    runs = runs_of(("jpaxos",), clients=(1,), repeats=1)
    write_suite(folder, "srds12_replicas", failed(runs, 0, outcome="no quorum"))
    (folder / "srds12_clients" / "runs.parquet").write_text("damaged")
    shown = paper.layout(ResultIndex(tmp_path), "")
    assert not graphs(shown)
    assert "Claim <b>spaxos-ratio</b>" in texts(shown)


@pytest.mark.long
def test_a_claim_shows_the_warnings_about_its_runs(tmp_path: Path) -> None:
    runs = runs_of(clients=(10, 1_000)).assign(duration_s=60.0, warmup_s=20.0)
    runs["capacity_rps"] = runs["throughput_rps"]  # So no peak has a warning.
    is_alone = (runs["protocol"] == "jpaxos") & (runs["clients"] == 10)
    folder = write_reproduction(tmp_path)
    write_suite(folder, "srds12_clients", runs[~is_alone | (runs["repeat"] == 0)])
    (folder / "scorecard.json").write_text(json.dumps([{**SCORES[0], "id": "jpaxos-followers"}]))
    assert "71\N{NO-BREAK SPACE}\N{DAGGER}" in texts(paper.layout(ResultIndex(tmp_path), ""))


def _write_scores(folder: Path, claim_id: str, points: Points, **options: object) -> None:
    folder.mkdir()
    write_scores(folder, [score(claim_id, points)])
    (folder / "kind.json").write_text(json.dumps(options))


def test_a_modelled_reproduction_quotes_the_built_in_measurement(tmp_path: Path) -> None:
    _write_scores(tmp_path / "modelled", "spaxos-ratio", by_replicas())
    text = texts(paper.layout(ResultIndex(tmp_path), ""))
    ours = score("spaxos-ratio", by_replicas())["ours"]
    assert text.index("simulated") < text.index(ours)
    assert text.index(ours) < text.index(built_in_side().scores[0]["ours"])


def test_a_measurement_and_a_modelled_reproduction_quote_each_other(tmp_path: Path) -> None:
    _write_scores(tmp_path / "measured", "real-spaxos-ratio", all_points(), **MEASURED)
    alone = texts(paper.layout(ResultIndex(tmp_path), ""))
    assert "Z80" in alone
    assert "simulated" not in alone

    _write_scores(tmp_path / "modelled", "spaxos-ratio", by_replicas())
    peaks = {"measured": ("on 12 machines", 4.375), "modelled": ("simulated", 5.4)}
    for name, other in permutations(peaks):
        (drawn,) = graphs(paper.layout(ResultIndex(tmp_path), f"folder={name}")).values()
        for line, side in zip(drawn.data, (name, other), strict=True):
            place, ratio = peaks[side]
            assert line.name.startswith(place)
            assert max(line.y) == pytest.approx(ratio)


@pytest.mark.system
def test_the_page_has_the_claims_table_of_the_report(tmp_path: Path) -> None:
    folder = write_reproduction(tmp_path)
    table, *_ = reproduction_report.opening(folder, []).tables
    on_page = texts(paper._table("rep", table)).replace(" | See the runs", "")
    markup: Any = {
        "data-markup": re.sub("<code>.*?</code>", "", reproduction_report.render(folder, []))
    }
    assert on_page in texts(html.Div(**markup))
