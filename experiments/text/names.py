"""Names the protocols and the settings of the rows of one comparison table."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from typing import Any

from experiments.analysis.comparison_table.dimensions import letters, repeats_protocol
from experiments.analysis.comparison_table.table import ComparisonTable, Row, Values
from experiments.analysis.estimates.ratio import Ratio
from experiments.analysis.variation import is_quantity
from experiments.schema.points import CHOSEN, FOLDER
from experiments.schema.rows import Point, cell
from experiments.storage.presentations import protocol_name
from experiments.suite import AUTO
from experiments.suite.run_config import WINDOWS
from experiments.text import setting_names

RatioOf = Callable[[Row], Ratio | None]


class Names:
    """Plain-text names for the values in a table's rows."""

    def __init__(self, table: ComparisonTable) -> None:
        self._table = table
        self._services = set(table.points["service"])
        self._texts: dict[str, Mapping[Any, str]] = {}
        self._phrases: dict[str, Mapping[Any, str]] = {}

    def heading(self, key: str) -> str:
        """Return the heading of the column of a setting."""
        return setting_names.setting_heading(key, self._services, self._table.points)

    def value(self, row: Row, key: str) -> str:
        """Return a row's value of a setting, as shown below its heading."""
        if key not in self._texts:
            self._texts[key] = setting_names.value_texts_among(
                key, self._values(key), self._table.points, self._table.context.baseline
            )
        return self._texts[key][row.settings[key]]

    def companions(self, row: Row, key: str) -> str:
        """Return a row's settings that change together with `key`."""
        return self._listed(row.highest, self._table.question.companions(key))

    def tuned(self, row: Row) -> str:
        """Return the settings of a row that a search has chosen, apart from its load."""
        keys = [key for key in row.highest["tuned"].split() if key != self._table.question.load]
        suite = self._table.context.suite
        if suite.load:  # `tune` has chosen among the axes, and peak searches everything else.
            # A `window` axis stands for the window that pilots were not free to choose.
            windows = {*WINDOWS} - {*row.highest["planned"].split()}
            axes = {*suite.axes} - {*WINDOWS} | (windows if {*WINDOWS} & {*suite.axes} else set())
            keys = [key for key in keys if key in axes]
        return self._listed(row.highest, keys)

    def phrase(self, key: str, value: Any) -> str:
        """Return a phrase for a setting's value that needs no heading."""
        if key not in self._phrases:
            self._phrases[key] = setting_names.setting_phrases_among(
                key, self._values(key), self._table.points, self._table.context.baseline
            )
        return self._phrases[key][value]

    def briefly(self, row: Row, key: str) -> str:
        """Return a row's value where the setting is already named: a number needs only its unit."""
        value = row.settings[key]
        return self.value(row, key) if is_quantity(key, value) else self.phrase(key, value)

    def contender(self, contender: Values) -> str:
        """Return a protocol's name, with its own settings if it appears as several contenders."""
        name, own = self.protocol_and_settings(contender)
        namesakes = [each for each in self._table.contenders if each[0] == contender[0]]
        return f"{name} ({own})" if own and len(namesakes) > 1 else name

    def in_sentence(self, contender: Values) -> str:
        """Return a protocol's name for a sentence, such as "Raft (1 kB requests)".

        A sentence is quoted without its table, so it names the settings in which the protocols
        differ. Otherwise their effect would pass for the protocol's. If the suite's cases stand
        for these settings, the `contender` is enough: each case is a design that the user defined.
        """
        if "case" in self._table.question.contender.companions:
            return self.contender(contender)
        name, own = self.protocol_and_settings(contender)
        return f"{name} ({own})" if own else name

    def protocol_and_settings(self, contender: Values) -> tuple[str, str]:
        """Return a protocol's name, and its protocol-specific settings."""
        protocol, *values = contender
        name = protocol_name(protocol)
        own = []
        for key, value in zip(self._table.question.contender.companions, values, strict=True):
            if value == "" or (key == "case" and repeats_protocol(value, protocol)):
                continue
            if key == "case" and letters(name) in letters(value):
                name = self.phrase(key, value)
            else:
                own.append(self.phrase(key, value))
        if contender in self._own_loads:
            own.append(self.phrase(self._table.question.load, self._own_loads[contender]))
        return name, ", ".join(own)

    @cached_property
    def _own_loads(self) -> Mapping[Values, Any]:
        """The load of each contender, if the user has given each a single one, and they differ.

        The table folds the load, so no column shows this difference.
        """
        table, load = self._table, self._table.question.load
        if not (table.question.has_common_loads and table.is_folded):
            return {}
        pairs = {(row.contender, cell(point, load)) for row in table.rows for point in row.points}
        return dict(pairs) if len(pairs) == len(table.contenders) else {}

    def ratios(self, rows: Sequence[Row], measure: str = "") -> Iterator[tuple[str, RatioOf]]:
        """Yield the ratios of a measure that some rows have, each with the name of its base.

        The main measure has two. Another has only the ratio between the things that are compared:
        protocols, or a sweep and its baseline.
        """
        table = self._table
        has_protocols = any(row.baseline for row in rows)
        if has_protocols:
            yield (
                self.contender(table.contenders[0]),
                partial(table.against_protocol, measure=measure),
            )
        subject = table.question.subject
        if has_protocols and measure not in ("", table.question.measure) and subject != FOLDER:
            return
        if origin := next((row.origin for row in rows if row.origin), None):
            base = self.phrase(subject, origin.settings[subject])
            if setting_names.unit_label(subject):
                base = self.briefly(origin, subject)
            if subject == FOLDER and table.context.baseline.name:
                base = "baseline"
            yield base, partial(table.against_first, measure=measure)

    def _listed(self, point: Point, keys: Sequence[str]) -> str:
        return ", ".join(self.phrase(key, cell(point, key)) for key in keys)

    def _values(self, key: str) -> Iterable[Any]:
        values = self._table.points[key].unique().tolist()
        return values if key == "faults" else [*values, CHOSEN, AUTO]
