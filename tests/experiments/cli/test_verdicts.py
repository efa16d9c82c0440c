"""How `paxoscope reproduce` ends in a terminal of 80 columns."""

import io
import shutil
from pathlib import Path

import pytest

from experiments.cli import scorecards, verdicts
from experiments.model.model_errors import built_in_validation
from experiments.reproduction.claims import CLAIMS, in_groups
from experiments.reproduction.folder import Reproduction
from experiments.reproduction.groups import REAL_HOSTS, is_testable
from experiments.reproduction.headline import read_headline
from experiments.reproduction.main_result import stated_speedups
from experiments.reproduction.real_hosts.peak_table import peak_rows
from experiments.reproduction.real_hosts.stored import summarise
from experiments.storage.reproduction_files import read_scores, write_scores
from experiments.terminal import Terminal
from tests.experiments.reproduction.made_up_points import by_replicas, score
from tests.support.results.folders import SCORES
from tests.support.results.measurement import peak_runs, write_measurement

WIDTH = 80
WITH_LINKS = Path(__file__).parents[2] / "released" / "measured-842ce57e" / "test-bed"


@pytest.fixture(autouse=True)
def _without_report(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (verdicts, scorecards):
        monkeypatch.setattr(module, "write_report", lambda _: None)


def shown(folder: Path) -> list[str]:
    """Return the lines above the report's path, and check that all fit on a screen."""
    screen = io.StringIO()
    ended = Reproduction(folder, read_scores(folder), has_succeeded=True)
    verdicts.show_reproduction(ended, Terminal(file=screen, width=WIDTH))
    lines = screen.getvalue().splitlines()
    assert len(lines) < 30, screen.getvalue()
    assert max(map(len, lines)) <= WIDTH
    return lines


def words(lines: list[str]) -> str:
    return " ".join(" ".join(lines).split())


@pytest.mark.system
@pytest.mark.parametrize("kind", ["all suites", "busy machine"])
def test_a_measurement_ends_with_its_peaks_its_tested_claims_and_one_answer(
    tmp_path: Path, kind: str
) -> None:
    if kind == "all suites":
        folder = shutil.copytree(WITH_LINKS, tmp_path / "measured")
    else:
        folder = write_measurement(
            tmp_path, peak_runs().assign(background_cpu_share=0.5, disturbance=5.0)
        )
    lines = shown(folder)
    for peak in peak_rows(summarise(folder).points, has_rate_intervals=False):
        (line,) = (line for line in lines if line.lstrip().startswith(f"{peak.hosts} "))
        assert peak.throughput in line
    scores = read_scores(folder)
    for row in in_groups(scores)[REAL_HOSTS]:
        assert (row["claim"] in words(lines)) == is_testable(row)
    assert words(lines).count(read_headline(folder, scores).finding) == 1
    assert ("busy machine" in words(lines)) == (kind == "busy machine")


def test_all_modelled_claims_fit_because_other_groups_are_only_counted(tmp_path: Path) -> None:
    modelled = [claim for claim in CLAIMS if not claim.claim_id.startswith("real-")]
    rows = [{**SCORES[0], "id": claim.claim_id, "claim": claim.claim} for claim in modelled]
    write_scores(tmp_path, [score("spaxos-ratio", by_replicas()), *rows[1:]])
    text = words(shown(tmp_path))
    (_, main), *others = in_groups(read_scores(tmp_path)).items()
    assert all(row["claim"] in text for row in main)
    assert all(group.tally(scores) in text for group, scores in others)
    assert "10%" in text, "the assumption that decides the speedup"


def test_a_few_claims_have_their_values_or_the_reason_why_there_is_none(tmp_path: Path) -> None:
    rows = [score("spaxos-grows", by_replicas()), score("real-leader-network", {})]
    write_scores(tmp_path, rows)
    text = words(shown(tmp_path))
    assert rows[0]["ours"] in text
    assert rows[1]["reason"] in text


def test_the_validation_fits_on_a_screen() -> None:
    screen = io.StringIO()
    scorecards.show_validation(built_in_validation(), Terminal(file=screen, width=WIDTH))
    assert built_in_validation().sentence in screen.getvalue()
    assert sum(len(line) // WIDTH + 1 for line in screen.getvalue().splitlines()) < 30


def test_the_table_of_peaks_has_the_speedups_that_the_scorecard_states() -> None:
    scores = read_scores(WITH_LINKS)
    (of_suite,) = stated_speedups(scores).values()
    rows = peak_rows(summarise(WITH_LINKS).points, stated_speedups(scores))
    for hosts, speedup in of_suite.items():
        row = next(row for row in rows if row.hosts == str(hosts) and row.speedup)
        assert all(f"{each:.1f}" in row.speedup for each in speedup[:3])
