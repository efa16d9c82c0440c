"""The headline above a sweep's figures and table: its title, tags and answer line."""

from collections.abc import Sequence
from typing import NamedTuple

from actors.notation.formatting import joined
from experiments.analysis.comparison_table.answer_form import Answer, answer
from experiments.analysis.comparison_table.ratio_map import RatioMap
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.text import real_peaks, tags
from experiments.text.answer_line import answer_line
from experiments.text.caveats import sweep_caveats
from experiments.text.change_phrase import change_phrase
from experiments.text.curve_sentences import curve_sentences
from experiments.text.map_texts import MapTexts
from experiments.text.saturation_sentences import saturation_sentences
from experiments.text.tags import Tag

WORDS_MAX = 35
"""The headline's word budget, without its sentences on latency. Conditions get what is left."""


class Headline(NamedTuple):
    """The top of a sweep's first screen, as plain text."""

    title: str
    tags: Sequence[Tag]
    further_conditions: Sequence[str]
    """The conditions that do not fit among the tags."""
    answer: str
    """The form that holds, if one does, and a sentence for each axis without effect."""

    @property
    def conditions(self) -> str:
        """All tags and further conditions in one line."""
        return "; ".join([*self.further_conditions, *(tag.text for tag in self.tags)])


def headline_of(sweep: Sweep, table: ComparisonTable | None) -> Headline:
    """Return a sweep's headline. `table` is None if the sweep has no points."""
    title, _ = sweep.description
    about_runs = list(tags.about_runs(sweep))
    if table is None:
        return Headline(title, about_runs, (), "")
    about_runs += [
        Tag(each.label, "warning", each.detail, each.fix) for each in sweep_caveats(sweep, table)
    ]
    about_runs += tags.without_effect(table)
    about_runs += [*tags.slower_nodes(sweep), *real_peaks.link_capacity_tags(table)]
    idle = (
        f"The axis {each.key} has no effect; {each.remedy}"
        for each in table.unaffected
        if each.are_all
    )
    found = answer(table)
    line = _answer_line(sweep, table, found)
    line = joined(
        real_peaks.missed_bottleneck(table),
        line,
        *saturation_sentences(table, found, has_line=bool(line)),
        *idle,
    )
    conditions = tags.conditions(table.points)
    needed = [title, line, *(tag.text for tag in about_runs)]
    shown = len(conditions)
    while shown and count_words(" ".join([*needed, *conditions[:shown]])) > WORDS_MAX:
        shown -= 1
    line = joined(line, *curve_sentences(table, found))  # Their rates need the conditions.
    line = joined(line, *real_peaks.peak_latencies(table))
    return Headline(title, [*map(Tag, conditions[:shown]), *about_runs], conditions[shown:], line)


def pair_answer(pair: SweepPair) -> str:
    """Return the answer line of a sweep with its baseline, or "" if there is none."""
    has_table = pair.is_comparable and not pair.sweep.points.empty
    return headline_of(pair.sweep, pair.sweep.table()).answer if has_table else ""


def count_words(text: str) -> int:
    """Count the words in a text, ignoring numbers and symbols."""
    return sum(any(map(str.isalpha, token)) for token in text.split())


def _answer_line(sweep: Sweep, table: ComparisonTable, found: Answer | None) -> str:
    if (ratio_map := RatioMap.of(table)) and (ranges := ratio_map.answer()):
        return MapTexts(ratio_map).answer_line(ranges)
    return answer_line(table, found, change_phrase(sweep)) if found else ""
