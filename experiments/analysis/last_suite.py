"""What readers of a result folder need to know about its suite.

A folder stores only the suite that ran last, and another sweep may replace it at any time. So a
`Sweep` reads it once, with its runs.
"""

import math
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Self

import msgspec

from experiments.schema.suite_order import SuiteOrder
from experiments.storage import store
from experiments.storage.table_files import ResultsError
from experiments.suite.definition import PERCENTILE_COLUMNS, Chosen, Survey, split_description
from experiments.suite.run_config import RunConfig


@dataclass(frozen=True)
class LastSuite:
    """A stored suite. The fields have their defaults if it is missing or malformed.

    Two are equal if they ask the same question of their runs, whatever else their `document` says.
    A field without a docstring is the suite's key of that name.
    """

    document: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    """The whole TOML document. Other programs may have written it."""
    order: SuiteOrder = field(default_factory=SuiteOrder)
    """The order of its protocols, its cases and the texts on its axes."""
    axes: tuple[str, ...] = ()
    """The settings that it varies besides the case, the slowest first."""
    subject: str = ""
    measure: str = ""
    percentile: str = "p99"
    load: str = ""
    p99_limit_ms: float = 0.0
    fills_link: bool = False
    fills_cpu: bool = False
    first_rate_rps: float = 0.0
    """The first request rate that it gives, or 0."""
    gives_rates: bool = False
    """Whether it gives a request rate, in any of its cases, and searches no others."""

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Return the suite that a folder has now."""
        with suppress(ResultsError):  # The runs can be read without their suite.
            return cls.of(store.read_suite(folder))
        return cls()

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> Self:
        """Return the suite in a TOML document."""
        try:
            listed = msgspec.convert(document, _Listed)
        except ValueError:
            return cls(document)
        values = {**listed.axes, "case": list(listed.cases), "protocol": listed.protocols}
        rates_of_cases = (case.get("arrival_rate_rps") for case in listed.cases.values())
        return cls(
            document,
            order=SuiteOrder.of(values),
            axes=tuple(listed.axes),
            subject=listed.subject,
            measure=listed.measure,
            percentile=listed.percentile if listed.percentile in PERCENTILE_COLUMNS else "p99",
            load=listed.load,
            p99_limit_ms=listed.p99_limit_ms,
            fills_link=listed.fills_link,
            fills_cpu=listed.fills_cpu,
            first_rate_rps=listed.first_rate_rps,
            gives_rates=any([listed.first_rate_rps, *rates_of_cases]) and not listed.p99_limit_ms,
        )

    @property
    def searched_limit_ms(self) -> float:
        """The p99 limit that it searches, or 0. It needs `load = "auto"`."""
        return self.p99_limit_ms if self.load else 0.0

    @property
    def description(self) -> tuple[str, str]:
        """The first line and the rest of its description. Both may be empty."""
        return split_description(str(self.document.get("description", "")))

    @property
    def survey(self) -> Survey | None:
        """The survey of its hosts, if it has one."""
        with suppress(ValueError):
            return msgspec.convert(self.document.get("survey"), Survey)
        return None

    @property
    def chosen(self) -> Chosen | None:
        """What Paxoscope has chosen for it, if anything."""
        with suppress(ValueError):
            return msgspec.convert(self.document.get("chosen"), Chosen)
        return None

    @property
    def p99_ms_max(self) -> float:
        """The highest latency that `paxoscope tune` has accepted, or inf."""
        with suppress(ValueError, TypeError, KeyError):
            return float(self.document["p99_ms_max"])
        return math.inf


class _Listed(msgspec.Struct):
    """The keys of a suite from which the fields of `LastSuite` follow."""

    cases: dict[str, dict[str, Any]] = {}
    axes: dict[str, list[Any]] = {}
    base: dict[str, Any] = {}
    subject: str = ""
    measure: str = ""
    percentile: str = ""
    load: str = ""
    p99_limit_ms: float = 0.0
    fills_link: bool = False
    fills_cpu: bool = False

    @property
    def first_rate_rps(self) -> float:
        rates = self.axes.get("arrival_rate_rps", [self.base.get("arrival_rate_rps")])
        return next((rate for rate in rates if isinstance(rate, int | float) and rate), 0.0)

    @property
    def protocols(self) -> list[Any]:
        """The protocols in the order of the suite's points."""
        usual = self.axes.get("protocol") or [self.base.get("protocol", RunConfig().protocol)]
        cases = [*self.cases.values()] or [{}]
        of_cases = ([case["protocol"]] if "protocol" in case else usual for case in cases)
        return [protocol for protocols in of_cases for protocol in protocols]
