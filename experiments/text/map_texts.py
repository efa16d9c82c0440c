"""Writes the answer line, the titles and the cell names of a `RatioMap`."""

from collections.abc import Mapping
from typing import Any

from actors.notation.formatting import joined
from experiments.analysis.comparison_table.marks import Marking
from experiments.analysis.comparison_table.ratio_map import MapAnswer, RatioMap, RatioRange
from experiments.analysis.comparison_table.table import Row
from experiments.analysis.estimates.ratio import Ratio, Verdict
from experiments.schema.measures import THROUGHPUT
from experiments.text.curve_sentences import limit_phrase
from experiments.text.names import Names
from experiments.text.numbers import (
    both_values,
    measure_heading,
    measure_name,
    ratio_text,
    ratio_words,
)
from experiments.text.setting_names import load_phrase


class MapTexts:
    """The plain texts of one map."""

    def __init__(self, ratio_map: RatioMap) -> None:
        self._map = ratio_map
        self._marking = Marking(ratio_map.table)
        self.names = Names(ratio_map.table)

    def answer_line(self, answer: MapAnswer) -> str:
        """Return a sentence with the range of the gain, where its ends are, and the price."""
        gain, cells = answer.gain, len(self._map.cells)
        challenger = self.names.in_sentence(gain.highest.row.contender)
        baseline = self.names.in_sentence(self._map.baseline)
        measure = self._map.table.quoted_measure
        verb = "reaches" if measure == THROUGHPUT else "has"
        text = f"{challenger} {verb} {self._gain(gain)} the {measure_name(measure)} of {baseline}"
        text = joined(text, self._load(THROUGHPUT)) + self._price(answer)
        if gain.cells < cells:
            return f"In {gain.cells:,} of {cells:,} combinations, {text}."
        if len(self._ends(gain)) == 1:
            return f"In all {cells:,} combinations, {text}."
        return f"{text}."

    def title(self, measure: str) -> str:
        """Return what the gain or the price compares, such as "Peak throughput"."""
        load = self._load(measure)
        if measure == THROUGHPUT and self._map.has_peaks and not load:
            return "Peak throughput"
        return joined(measure_heading(measure), load)

    def cell(self, settings: Mapping[str, Any]) -> str:
        """Return the name of a cell, such as "5 hosts, 1 kB requests"."""
        return ", ".join(self.names.phrase(key, value) for key, value in settings.items())

    def ratio(self, ratio: Ratio) -> str:
        """Return a ratio with its mark, unless a tag states that."""
        return ratio_text(ratio, self._marking.in_sentence(ratio))

    def _words(self, ratio: Ratio) -> str:
        return ratio_words(ratio, self._marking.in_sentence(ratio))

    def _gain(self, gain: RatioRange) -> str:
        low, high = (
            f"{self._words(ratio)} ({self._place(row, ratio)})"
            for row, ratio in (gain.lowest, gain.highest)
        )
        if gain.cells == 1:
            return high
        times, *other_end = self._ends(gain)
        return f"between {low} and {high}" if other_end else times

    def _place(self, row: Row, ratio: Ratio) -> str:
        """Return the cell of an end of a range and, if that is inconclusive, both of its values."""
        cell = self.cell(row.settings)
        return f"{cell}; {both_values(ratio)}" if ratio.verdict is Verdict.INCONCLUSIVE else cell

    def _price(self, answer: MapAnswer) -> str:
        if (price := answer.price) is None:
            return ""
        rate = load_phrase(price.highest.ratio.cell.point)
        text = f", with {' to '.join(self._ends(price))} its median latency at {rate}"
        needs_qualifier = price.cells < answer.gain.cells == len(self._map.cells)
        return f"{text} where known" if needs_qualifier else text

    def _ends(self, ratios: RatioRange) -> list[str]:
        """Return both ends of a range, or one if they look alike."""
        ends = ratios.lowest, ratios.highest
        return list(dict.fromkeys(self._words(each.ratio) for each in ends))

    def _load(self, measure: str) -> str:
        """Return the load at which a measure is compared, or "" for peaks."""
        if measure == THROUGHPUT and (limit_ms := self._map.table.p99_limit_ms):
            return f"at {limit_phrase(limit_ms)}"
        if measure == THROUGHPUT and self._map.has_peaks:
            return ""
        loads = {load_phrase(each.ratio.cell.point) for each in self._map.ratios(measure)}
        if len(loads) > 1:
            return "at each combination's load"
        return f"at {loads.pop()}" if loads else ""
