"""Describes the tables of claims, which the report and the page "S-Paxos paper" both show.

A row has a claim, the claimed value, ours and the verdict. Everything else is folded below it. The
paper's claims are judged on modelled and on real hosts, so a row also quotes the other `Side`.
"""

from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple, get_args

from experiments.reproduction import of_real_hosts
from experiments.reproduction.claims import in_groups
from experiments.reproduction.groups import MEANINGS, PAPER, Group, remark_on
from experiments.reproduction.real_hosts.place import place_of_hardware, place_of_reproduction
from experiments.reproduction.real_hosts.stored import built_in_measurement, hardware_of
from experiments.storage.reproduction_files import VERDICT_COLOURS, Score, Verdict, read_scores
from experiments.text import joined

_MARK = "\N{DAGGER}"

_RANGES = (
    "A range in parentheses is the 95% confidence interval of a speedup or a change, and otherwise "
    "the spread of the repeats."
)


class Tag(NamedTuple):
    """A few words about a reproduction, which unfold to their explanation."""

    text: str
    colour: str
    explanation: str


class Side(NamedTuple):
    """The verdicts of one reproduction."""

    scores: Sequence[Score]
    place: str
    is_measured: bool
    origin: str

    @classmethod
    def read(cls, folder: Path, origin: str = "") -> Side:
        """Return the verdicts in a folder. Raises ResultsError."""
        is_measured = hardware_of(folder) is not None
        return cls(read_scores(folder), place_of_reproduction(folder), is_measured, origin)

    def counterpart(self, score: Score) -> Score | None:
        """Return this side's verdict on the claim that the other side's `score` judges."""
        claim_id = score["id"].removeprefix(of_real_hosts.PREFIX)
        wanted = of_real_hosts.PREFIX + claim_id if self.is_measured else claim_id
        return next((own for own in self.scores if own["id"] == wanted), None)


class ClaimRow(NamedTuple):
    """A claim with its verdict."""

    score: Score
    mark: str
    """Follows our value if the verdict has a caveat, or if a warning concerns its runs."""
    verdict: str
    colour: str
    reasons: list[str]
    """The folded paragraphs."""

    @property
    def texts(self) -> tuple[str, ...]:
        """The cells before the verdict."""
        ours = f"{self.score['ours']}\N{NO-BREAK SPACE}{self.mark}".strip()
        return self.score["claim"], self.score["paper"], ours


class ClaimTable(NamedTuple):
    """The claims of one group."""

    group: Group
    rows: list[ClaimRow]

    @property
    def headings(self) -> tuple[str, ...]:
        """The headings of its four columns."""
        return "Claim", self.group.claimant, "Ours", "Verdict"

    @property
    def counts(self) -> list[Tag]:
        """The row count per verdict, with the verdict's colour and meaning."""
        counts = self.group.counts([row.score for row in self.rows])
        colours = {row.score["verdict"]: row.colour for row in self.rows}
        return [
            Tag(text, colours.get(verdict, "gray"), MEANINGS[verdict])
            for verdict, text in counts.items()
        ]

    @property
    def legend(self) -> dict[str, str]:
        """The meaning of each verdict in its rows."""
        shown = {row.score["verdict"] for row in self.rows}
        verdicts = (verdict for verdict in get_args(Verdict) if verdict in shown)
        return {self.group.word_for(verdict): MEANINGS[verdict] for verdict in verdicts}

    @property
    def footnote(self) -> str:
        """The line below it."""
        has_ranges = any("(" in row.score["ours"] for row in self.rows)
        ranges = _RANGES if has_ranges else ""
        if any(row.mark for row in self.rows):
            return joined(ranges, f"A number with {_MARK} has a caveat. Expand its row to read it.")
        return joined(ranges, "Expand a row for details.")


@cache
def built_in_side() -> Side:
    """Return the verdicts of the built-in measurement."""
    built_in = built_in_measurement()
    scores = of_real_hosts.scorecard(built_in.hardware, built_in.points)
    place = place_of_hardware(built_in.hardware)
    return Side(scores, place, is_measured=True, origin="our stored measurement")


def other_side(side: Side, candidates: Sequence[Side] = ()) -> Side | None:
    """Return the first side of the other kind that shares a claim, or else the built-in one."""
    for other in (*candidates, built_in_side()):
        if other.is_measured != side.is_measured and any(map(other.counterpart, side.scores)):
            return other
    return None


def tables(
    side: Side, other: Side | None, warnings: Mapping[str, Sequence[str]]
) -> list[ClaimTable]:
    """Return a table for each group, the main one first. `warnings` are by claim id."""
    return [
        ClaimTable(
            group, [_row(score, group, other, warnings.get(score["id"], ())) for score in scores]
        )
        for group, scores in in_groups(side.scores).items()
    ]


def _row(score: Score, group: Group, other: Side | None, warnings: Sequence[str]) -> ClaimRow:
    caveats = [text for text in (score.get("caveat"), *warnings) if text]
    reasons = [*(f"{_MARK} {caveat}" for caveat in caveats), score["reason"]]
    if other and (counterpart := other.counterpart(score)):
        reasons.append(_quote(counterpart, other))
    verdict = score["verdict"]
    mark = _MARK if caveats else ""
    return ClaimRow(score, mark, group.word_for(verdict), VERDICT_COLOURS[verdict], reasons)


def _quote(score: Score, side: Side) -> str:
    """Return the other side's value and verdict, with their caveats."""
    source = f"For comparison, {side.place} ({side.origin})"
    return (
        f"{source}: {score['ours']}, {PAPER.word_for(score['verdict'])}. {remark_on(score)}".strip()
    )
