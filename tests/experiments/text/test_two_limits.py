"""Each of two compared sweeps is judged by its own p99 limit, and every output says so."""

from pathlib import Path
from urllib.parse import urlsplit

import pytest

import paxoscope
from dashboards.app.form_links import FormQuery
from dashboards.app.pages import results
from dashboards.app.result_index import ResultIndex
from dashboards.export.tables import latex_with_notes
from dashboards.figures import headline
from dashboards.report import suite_report
from experiments.cli import compare
from experiments.text.differences import NO_DIFFERENCE, pair_text
from experiments.text.headline import pair_answer
from tests.support.facts import numbers
from tests.support.page_content import links, texts
from tests.support.results.sweep_pairs import write_curves

pytestmark = pytest.mark.system

LIMITS_MS = {"loose": 30, "tight": 13, "peaks": 0, "twin": 30}
"""Within 30 ms, JPaxos serves 200 requests/s and S-Paxos 500. Within 13 ms, only JPaxos serves."""


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("limits")
    for name, limit_ms in LIMITS_MS.items():
        write_curves(root / name, p99_limit_ms=limit_ms)
    return root


@pytest.mark.parametrize(
    "names", [("loose", "tight"), ("tight", "loose"), ("loose", "peaks"), ("peaks", "loose")]
)
def test_each_folder_keeps_its_throughputs_and_only_latencies_have_ratios(
    root: Path, names: tuple[str, str]
) -> None:
    baseline, current = (paxoscope.load(root / name) for name in names)
    both = current.with_baseline(baseline).table()
    for name, alone in zip(names, (baseline.table(), current.table()), strict=True):
        own = both[both["folder"] == name].reset_index()
        assert own[["throughput_rps", "vs_protocol"]].equals(
            alone[["throughput_rps", "vs_protocol"]]
        )
        assert set(own["p99_limit_ms"].fillna(0)) == {LIMITS_MS[name]}
    assert both["throughput_vs_first"].isna().all()
    assert list(both["latency_vs_first"].dropna()) == [1, 1]


def test_equal_limits_give_ratios_and_no_remark(root: Path) -> None:
    baseline, current = (paxoscope.load(root / name) for name in ("loose", "twin"))
    assert list(current.with_baseline(baseline).table()["vs_first"].dropna()) == [1, 1]
    assert paxoscope.compare(baseline, current).changes.empty


def test_the_answer_blames_a_limit_only_on_the_folder_that_searched_it(root: Path) -> None:
    index = ResultIndex(root)
    for pair in (index.pair("tight", "loose"), index.pair("loose", "tight")):
        (missed,) = (each for each in pair_answer(pair).split(". ") if each.startswith("No "))
        assert numbers(missed)[-1] == "13"
        ratio = pair_answer(pair).removesuffix(missed)
        assert ("30 ms" in ratio, "2.5" in ratio, "13 ms" in ratio) == (True, True, False)
        assert ("JPaxos" in missed, "S-Paxos" in missed) == (False, True)


def test_every_output_names_both_limits(root: Path, capsys: pytest.CaptureFixture[str]) -> None:
    index = ResultIndex(root)
    pair = index.pair("tight", "loose")
    baseline, current = (paxoscope.load(root / name) for name in ("loose", "tight"))
    assert compare.run(root / "loose", root / "tight", 5) == 0
    bars = headline.throughput(None, pair.sweep.points, context=pair.sweep.context)
    outputs = {
        "compare": " ".join(capsys.readouterr().out.split()),
        "comparison": repr(paxoscope.compare(baseline, current)),
        "print": " ".join(str(current.with_baseline(baseline)).split()),
        "page": " ".join(texts(results.layout(index, "folder=tight&baseline=loose")).split()),
        "report": suite_report.render_pair(pair),
        "latex": latex_with_notes(pair.sweep, pair.sweep.table()),
        "bars": " ".join(bars.layout.meta["notes"]),
    }
    for name, text in outputs.items():
        assert ("30 ms" in text, "13 ms" in text, NO_DIFFERENCE in text) == (True, True, False), (
            name
        )
    assert [each.key for each in pair_text(pair).differences] == ["p99_limit_ms"]


def test_the_figures_have_each_folders_rates_and_limit(root: Path) -> None:
    both = ResultIndex(root).pair("tight", "loose").sweep
    bars = headline.throughput(None, both.points, context=both.context).select_traces(
        {"type": "bar"}
    )
    assert sorted(y for bar in bars for y in bar.y if y > 0) == [100, 200, 500]
    lines = headline.latency(both.points, context=both.context).select_traces({"meta": "limit"})
    assert sorted(line.y[0] for line in lines) == [13, 30]


@pytest.mark.parametrize("name", ["tight", "peaks"])
def test_the_fix_opens_the_form_with_the_baseline_and_the_other_limit(
    root: Path, name: str
) -> None:
    index = ResultIndex(root)
    index.background.accepts_suites = True
    found = links(results.layout(index, f"folder={name}&baseline=loose"))
    (address,) = (each for targets in found.values() for each in targets if "p99_limit" in each)
    origin = FormQuery.parse(urlsplit(address).query).origin(index)
    assert (origin.name, origin.suite.p99_limit_ms) == ("loose", LIMITS_MS[name])
