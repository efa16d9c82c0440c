"""The manual claims no more evidence than we have."""

import re

from tests.docs.pages import ROOT

RANGE = re.compile(r"(\d\.\d+) to (\d\.\d+)")


def test_the_ranges_for_paxi_cover_every_machine() -> None:
    paragraphs = (ROOT / "docs/internals/benchmarks.md").read_text().split("\n\n")
    summary, table = (text for text in paragraphs if "Paxi" in text)
    machines = [RANGE.findall(row) for row in table.splitlines()[2:]]
    for stated, *measured in zip(RANGE.findall(summary), *machines, strict=True):
        ratios = sorted((ratio for ends in measured for ratio in ends), key=float)
        assert stated == (ratios[0], ratios[-1])
