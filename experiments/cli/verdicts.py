"""Ends `paxoscope reproduce` on one screen: the peaks, the verdicts, the answer and the report.

The report has everything that is left out here.
"""

from collections.abc import Iterator, Mapping, Sequence
from enum import IntEnum, auto
from pathlib import Path

from rich.console import Group as Stacked
from rich.console import RenderableType
from rich.table import Column, Table
from rich.text import Text

from actors.notation.formatting import counted, listed
from experiments.cli.report import write_report
from experiments.reproduction.claims import in_groups
from experiments.reproduction.folder import Reproduction
from experiments.reproduction.groups import Group, is_testable
from experiments.reproduction.headline import SECOND_HAND, Headline, read_headline
from experiments.reproduction.main_result import main_score, stated_speedups
from experiments.reproduction.readings import COMPARED, Points, points_of
from experiments.reproduction.real_hosts import peak_table
from experiments.reproduction.real_hosts.place import place_of_reproduction
from experiments.reproduction.real_hosts.stored import runs_by_suite
from experiments.storage.reproduction_files import VERDICT_COLOURS, Score, read_scores
from experiments.terminal import Terminal, numbers

LINES_MAX = 30

_PATH_LINES = 2
"""The room for the report's path, which may wrap."""


class _Detail(IntEnum):
    """How much is said about the claims, from the most to the least."""

    ALL_GROUPS = auto()
    MAIN_GROUP = auto()
    """The other groups are only counted."""
    VERDICTS = auto()
    """The main group's claims also lack our values."""


def show_reproduction(ended: Reproduction, console: Terminal) -> None:
    """Print the results in as much detail as fits in `LINES_MAX`, and write the report."""
    folder = ended.folder
    scores = read_scores(folder)
    peaks = _peaks(_peak_points(folder), scores)
    answer = _answer(read_headline(folder, scores))
    groups = in_groups(ended.scores)
    place = Text(f"Results {place_of_reproduction(folder)}", "bold")
    for detail in _Detail:
        screen = Stacked("", place, *peaks, *_claims(groups, detail), *answer, "")
        if len(console.render_lines(screen)) + _PATH_LINES <= LINES_MAX:
            break
    console.print(screen)
    write_report(folder)


def print_remark(remark: str, console: Terminal) -> None:
    """Print a remark on a claim. Its second line is a command, which must not be wrapped."""
    sentences, _, command = remark.partition("\n")
    console.print(Text(sentences))
    if command:
        console.print(Text(f"  {command}"), soft_wrap=True)


def _peak_points(folder: Path) -> Points:
    """Return the points of the measured peaks. A modelled reproduction has none."""
    suites = runs_by_suite(folder).items()
    return {name: points_of(runs) for name, runs in suites if name in peak_table.SUITES}


def _peaks(points: Points, scores: Sequence[Score]) -> list[RenderableType]:
    """Return a line for each host count, with the suites side by side, or nothing."""
    rows = peak_table.peak_rows(points, stated_speedups(scores), has_rate_intervals=False)
    if not rows:
        return []
    sizes = list(dict.fromkeys(row.request_bytes for row in rows))
    by_key = {(row.request_bytes, row.hosts, row.protocol): row for row in rows}
    columns = numbers("hosts", *(*COMPARED.values(), "speedup (95% CI)") * len(sizes))
    table = Table(*columns, box=None, pad_edge=False, padding=(0, 0, 0, 2 // len(sizes)))
    for hosts in sorted({row.hosts for row in rows}, key=int):
        cells = [hosts]
        for size in sizes:
            pair = [by_key.get((size, hosts, label)) for label in COMPARED.values()]
            cells += [row.throughput if row else "" for row in pair]
            cells.append(pair[-1].speedup if pair[-1] else "")
        table.add_row(*cells)
    requests = " and then ".join(f"{size}-byte" for size in sizes)
    return [Text(f"Peak requests/s with {requests} requests:"), table]


def _claims(groups: Mapping[Group, Sequence[Score]], detail: _Detail) -> Iterator[RenderableType]:
    """Yield the claims of the main group, and those of the others or their counts."""
    for rank, (group, scores) in enumerate(groups.items()):
        if rank == 0 or detail is _Detail.ALL_GROUPS:
            yield from ("", _title(group, scores), _verdicts(group, scores, detail))
        else:
            yield Text.assemble((f"{group.title}: ", "bold"), group.tally(scores))


def _title(group: Group, scores: Sequence[Score]) -> Text:
    title = Text(group.title, "bold")
    untestable = len(scores) - sum(map(is_testable, scores))
    if 0 < untestable < len(scores):
        title.append(f" ({counted(untestable, 'more claim')} cannot be tested here)", "not bold")
    return title


def _verdicts(group: Group, scores: Sequence[Score], detail: _Detail) -> Table:
    """Return the verdicts that could be tested or, if there is none, the reasons for that."""
    table = Table.grid(Column(no_wrap=True), Column(overflow="fold"), padding=(0, 1))
    answered = main_score(scores)  # The answer below has its value.
    for score in list(filter(is_testable, scores)) or scores:
        verdict = score["verdict"]
        word = Text(group.word_for(verdict), VERDICT_COLOURS[verdict].replace("gray", "dim"))
        table.add_row(word, Text(score["claim"]))
        has_value = verdict not in ("not measured", "not testable")
        if detail < _Detail.VERDICTS and score is not answered:
            table.add_row("", Text(score["ours"] if has_value else score["reason"], "dim"))
    return table


def _answer(headline: Headline) -> list[RenderableType]:
    if not headline.finding:
        return []
    paragraphs: list[RenderableType] = ["", Text(headline.finding, "bold")]
    paragraphs += [Text(premise) for premise in headline.premises if premise != SECOND_HAND]
    if headline.warnings:
        warning = f"This speedup may be biased: {listed(headline.warnings)}. See the report."
        paragraphs.append(Text(warning, "yellow"))
    return paragraphs
