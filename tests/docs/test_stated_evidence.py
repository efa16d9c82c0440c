"""The README, the manual and the help claim no more evidence than we have."""

import re

import pytest
from typer.testing import CliRunner

from experiments.cli.app import app
from tests.docs.pages import ROOT

RANGE = re.compile(r"(\d\.\d+) to (\d\.\d+)")


@pytest.mark.parametrize("page", ["README.md", "docs/start/reproduce.md"])
def test_an_introduction_to_the_reproduction_links_to_the_sources_of_the_claims(page: str) -> None:
    paragraphs = (ROOT / page).read_text().split("\n\n")
    assert any("abstract" in text and "claims.md#claims" in text for text in paragraphs)


def test_the_help_names_the_sources_of_the_claims() -> None:
    help_text = CliRunner().invoke(app, ["reproduce", "--help"]).stdout
    assert all(source in help_text for source in ("abstract", "notes", "authors"))


def test_the_ranges_for_paxi_cover_every_machine() -> None:
    paragraphs = (ROOT / "docs/internals/benchmarks.md").read_text().split("\n\n")
    summary, table = (text for text in paragraphs if "Paxi" in text)
    machines = [RANGE.findall(row) for row in table.splitlines()[2:]]
    for stated, *measured in zip(RANGE.findall(summary), *machines, strict=True):
        ratios = sorted((ratio for ends in measured for ratio in ends), key=float)
        assert stated == (ratios[0], ratios[-1])
