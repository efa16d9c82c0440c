"""Explains the marks that a table shows: one line for each, and the change that removes it."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from experiments.analysis.result_checks import group_by_rule
from experiments.analysis.rule import Change
from experiments.analysis.rules import ABOUT_LAG
from experiments.overview import setting_words
from experiments.overview.study import Study
from experiments.overview.tags import rule_name
from experiments.results.bottlenecks.limits import OF_SETTINGS, Cause, Kind, Limit
from experiments.results.comparison.cells import OPEN, TIE, WARNED, Cell, Ratio
from experiments.results.comparison.question import Question
from experiments.results.comparison.table import ComparisonTable, Row
from experiments.results.estimates.estimate import AT_LEAST, AT_MOST, SAME_SHARE
from experiments.results.measures import THROUGHPUT
from experiments.results.word_lists import listed
from experiments.suite import AUTO
from experiments.suite.run_config import KINDS, format_value

REPEATS_MIN = 3
"""The fewest repeats that a footnote proposes."""


class Remedy(NamedTuple):
    """A change of a suite that removes the cause of a mark."""

    label: str
    """The text of its button."""
    change: Change

    @property
    def options(self) -> str:
        """The options of `paxoscope run` that make the change."""
        options = []
        for key, value in self.change.items():
            chosen = "VALUE" if value is None else format_value(value).replace(",", "")
            options.append("--peak" if key == "peak" else f"--set {key}={chosen}")
        return " ".join(options)

    @property
    def opening(self) -> str:
        """The words before the `options`. They say what to do if the reader must choose a value."""
        return f"{self.label} with" if None in self.change.values() else "Add"


class Footnote(NamedTuple):
    """The meaning of a mark."""

    mark: str
    text: str
    remedy: Remedy | None = None


def footnotes(
    study: Study, table: ComparisonTable, rows: Sequence[Row], measures: Sequence[str]
) -> Iterator[Footnote]:
    """Yield a footnote for each mark that some rows have, at these measures and at their ratios."""
    compared = (each(row) for row in rows for each in (table.against_protocol, table.against_first))
    ratios = [ratio for ratio in compared if ratio]
    cells = [row.cell(measure) for row in rows for measure in measures]
    cells += [ratio.base for ratio in ratios]
    marks = {mark for ratio in ratios for mark in ratio.marks}
    if bounds := [cell for cell in cells if AT_LEAST in cell.marks]:
        note = _of_bounds(bounds, table.question)
        if any(each.bound == "at least" and each.base.estimate.is_upper_bound for each in ratios):
            note = note._replace(text=f"{note.text} Or the baseline is an upper bound.")
        yield note
    elif AT_LEAST in marks:
        yield Footnote(AT_LEAST, "The baseline is an upper bound.")
    if unsustainable := [cell for cell in cells if AT_MOST in cell.marks]:
        yield _of_unsustainable(study, unsustainable, ratios)
    elif AT_MOST in marks:
        yield Footnote(AT_MOST, "The ratio is to a lower bound.")
    if TIE in marks:
        yield Footnote(TIE, f"A tie: the difference is below {SAME_SHARE:.0%}.")
    if open_ratios := [ratio for ratio in ratios if OPEN in ratio.marks]:
        yield _of_open_ratios(open_ratios)
    if rules := Counter(name for cell in cells for name in cell.warnings):
        yield _of_warnings(study, [name for name, _ in rules.most_common()])


def _of_bounds(bounds: Sequence[Cell], question: Question) -> Footnote:
    below_peak = [cell for cell in bounds if cell.measure == THROUGHPUT]
    cut_short = "requests were still waiting when the load ended."
    if not below_peak:
        longer = Remedy("Run for longer", {"duration_s": None})
        return Footnote(AT_LEAST, f"A lower bound: {cut_short}", longer)
    causes = {Limit.of(cell.point).cause for cell in below_peak}
    if all(cause.kind is Kind.HARNESS for cause in causes):
        text = "Not a peak: the machine or the clients were the limit, and not a host."
        remedy = Remedy("Model the hosts", {"profile": None})
    else:
        text = "Not a peak: more load or other settings may raise it."
        remedy = _to_reach_peaks(causes, question)
    if len(below_peak) < len(bounds):
        text += f" Or {cut_short}"
    return Footnote(AT_LEAST, text, remedy)


def _of_unsustainable(study: Study, cells: Sequence[Cell], ratios: Sequence[Ratio]) -> Footnote:
    text = "Upper bound: a replica fell behind, so this is not sustainable."
    if any(ratio.bound == "at most" and ratio.base.estimate.is_lower_bound for ratio in ratios):
        text += " Or the baseline is a lower bound."
    rules = (name for name in ABOUT_LAG if any(name in cell.warnings for cell in cells))
    return Footnote(AT_MOST, text, _first_remedy(study, rules))


def _to_reach_peaks(causes: set[Cause], question: Question) -> Remedy:
    if Cause.OFFERED_RATE in causes:
        return Remedy("Offer more load", {"arrival_rate_rps": None})
    limiting = [cause.value for cause in OF_SETTINGS if cause in causes and cause in KINDS]
    chosen = [key for key in dict.fromkeys(["clients", *limiting]) if key not in question.varied]
    return Remedy("Find the peaks", {"peak": True, **dict.fromkeys(chosen, AUTO)})


def _of_open_ratios(ratios: Sequence[Ratio]) -> Footnote:
    noisy = [ratio for ratio in ratios if ratio.bound != "unknown"]
    if not noisy:
        return Footnote(OPEN, "Inconclusive: both numbers are only bounds.")
    text = "The difference may be noise"
    if len(noisy) < len(ratios):
        text += ", or both numbers are only bounds"
    repeats = max(REPEATS_MIN, 2 * max(int(ratio.cell.point["repeats"]) for ratio in noisy))
    return Footnote(OPEN, f"{text}.", Remedy("Add repeats", {"repeats": repeats}))


def _of_warnings(study: Study, rules: Sequence[str]) -> Footnote:
    """Name the warnings, and offer the first change that the most frequent one advises."""
    text = f"{'Warnings' if len(rules) > 1 else 'Warning'}: {', '.join(map(rule_name, rules))}."
    # The footnote on upper bounds already has the remedy for a lag.
    remedy = _first_remedy(study, (rule for rule in rules if rule not in ABOUT_LAG))
    return Footnote(WARNED, text, remedy)


def _first_remedy(study: Study, rules: Iterable[str]) -> Remedy | None:
    for rule in rules:
        found = study.warnings[study.warnings["rule"] == rule]
        usual = study.shown(found)
        (summary,) = group_by_rule(usual if len(usual) else found)
        for change in summary.changes:
            label = f"Change the {listed(map(setting_words.noun, change), 'or')}"
            return Remedy(label, change)
    return None
