"""A `SweepView`: what a reader looks at in a sweep. The query of an address is its serialization.

The page "Results", its report, its exports and its links are all functions of one view, as in
`?folder=mine&at=rate&rate_rps=250&percentile=p95&where.replicas=5`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Self
from urllib.parse import parse_qs, urlencode

from dashboards.report.cards import SWITCHES
from experiments.errors import InputError, quoted
from experiments.suite import PERCENTILE_COLUMNS, parse_number, setting_unit

WHERE = "where."
"""The prefix of a setting's name in an address."""

_LOWEST, _HIGHEST = 0.001, 1e9
"""The range of a limit or a rate, as `OperatingPoint.given` takes it."""


class At(StrEnum):
    """The kinds of operating points."""

    PEAK = "peak"
    LIMIT = "limit"
    RATE = "rate"


NUMBER_PARAMETERS: Mapping[At, str] = {At.LIMIT: "p99_limit_ms", At.RATE: "rate_rps"}
"""The parameter with the number of each kind of operating point."""


@dataclass(frozen=True)
class SweepView:
    """A reader's choices. The sweep decides any that are left out."""

    folder: str = ""
    baseline: str | None = None
    """The folder to compare with, or "" for none. With None, the page takes a rerun's parent."""
    at: At | None = None
    numbers: Mapping[At, float] = field(default_factory=dict)
    """The p99 limit in ms and the rate in requests/s. Switching between them loses neither."""
    subject: str = ""
    measure: str = ""
    percentile: str = ""
    where: Mapping[str, str] = field(default_factory=dict)
    """The value to draw of each setting that figures print."""
    cell: str = ""
    """The `cell_id` of the selected cell of a map."""
    switches: Mapping[str, str] = field(default_factory=dict)
    """The positions of the cards' switches, by option."""
    point: str = ""
    """The id of the point in the side panel, or of one of its runs."""
    refusal: str = field(default="", compare=False)
    """Why the address's number for `at` was left out."""

    @classmethod
    def parse(cls, query: str) -> Self:
        """Return the view in the query of an address, without values that no sweep allows."""
        given = _last_values(query)
        implied = next((at for at, key in NUMBER_PARAMETERS.items() if given.get(key)), None)
        at = At(given["at"]) if given.get("at") in list(At) else implied
        numbers, refusals = {}, {}
        for kind, key in NUMBER_PARAMETERS.items():
            try:
                if given.get(key):
                    numbers[kind] = _read_in_range(key, given[key])
            except InputError as error:
                refusals[kind] = str(error)
        if "at" not in given and given.get(NUMBER_PARAMETERS[At.LIMIT]) in ("0", "0.0"):
            at = At.PEAK  # As in Python, which has no `at`.
        percentile = given.get("percentile", "")
        return cls(
            folder=given.get("folder", ""),
            baseline=given.get("baseline"),
            at=at,
            numbers=numbers,
            subject=given.get("subject", ""),
            measure=given.get("measure", ""),
            percentile=percentile if percentile in PERCENTILE_COLUMNS else "",
            where={k.removeprefix(WHERE): v for k, v in given.items() if k.startswith(WHERE) and v},
            cell=given.get("cell", ""),
            switches={
                each.option: given[each.option]
                for each in SWITCHES.values()
                if given.get(each.option) in each.positions
            },
            point=given.get("point", ""),
            refusal=refusals.get(at, "") if at else "",
        )

    @property
    def query(self) -> str:
        """The query from which `parse` returns this view, without a question mark."""
        sweeps = {"folder": self.folder or None, "baseline": self.baseline}
        choices = {
            "at": self.at,
            **{NUMBER_PARAMETERS[at]: _number_text(each) for at, each in self.numbers.items()},
            "subject": self.subject,
            "measure": self.measure,
            "percentile": self.percentile,
            **{WHERE + key: value for key, value in self.where.items()},
            "cell": self.cell,
            **self.switches,
            "point": self.point,
        }
        return urlencode(
            {key: value for key, value in sweeps.items() if value is not None}
            | {key: value for key, value in choices.items() if value}
        )

    @property
    def folders(self) -> list[str]:
        """The folder, and then the baseline if there is one."""
        return [self.folder, self.baseline] if self.baseline else [self.folder]


def read_number(key: str, text: str) -> float:
    """Read a setting or a measure as `--set` does, such as "1,200" or "2k". Raise InputError."""
    try:
        return float(parse_number(text, setting_unit(key)))
    except ValueError as error:
        raise InputError(f"{quoted(text)}: {error}; for example, write 62.5 or 1,200") from error


def _last_values(query: str) -> dict[str, str]:
    given = parse_qs(query.removeprefix("?"), keep_blank_values=True)
    return {key: values[-1] for key, values in given.items()}


def _read_in_range(key: str, text: str) -> float:
    number = read_number(key, text)
    if not _LOWEST <= number <= _HIGHEST:
        raise InputError(f"{quoted(text)}: must be from {_LOWEST} to 1 billion")
    return number


def _number_text(number: float) -> str:
    return repr(number).removesuffix(".0")
