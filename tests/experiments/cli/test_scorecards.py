"""What a reproduction prints in a terminal of 80 columns."""

import io
from pathlib import Path

import pytest

from experiments.cli import scorecards
from experiments.reproduction.folder import Reproduction
from experiments.reproduction.headline import read_headline
from experiments.reproduction.real_hosts.peak_table import peak_rows
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.storage.reproduction_files import read_scores
from experiments.terminal import Terminal
from tests.support.results.measurement import write_measurement

WIDTH = 80


def test_each_peak_has_one_line_with_its_speedup_clients_and_latency() -> None:
    screen = io.StringIO()
    points = built_in_measurement().points
    scorecards.print_peaks(points, Terminal(file=screen, width=WIDTH))
    lines = [line for line in screen.getvalue().splitlines() if "Paxos" in line]
    for line, row in zip(lines, peak_rows(points), strict=True):
        for cell in (row.speedup, row.clients, row.median_latency, row.bottleneck):
            assert cell in line


@pytest.mark.system
def test_the_verdicts_end_with_the_headline(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scorecards, "write_report", lambda _: None)
    folder = write_measurement(tmp_path)
    scores = read_scores(folder)
    screen = io.StringIO()
    ended = Reproduction(folder, scores, has_succeeded=True)
    scorecards.show_reproduction(ended, Terminal(file=screen, width=WIDTH))
    assert max(map(len, screen.getvalue().splitlines())) <= WIDTH
    headline = read_headline(folder, scores)
    for part in (headline.finding, headline.loads, *headline.premises):
        assert part
        assert part in " ".join(screen.getvalue().split())
