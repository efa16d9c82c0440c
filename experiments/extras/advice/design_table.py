"""Formats the designs of a `Decision` as text tables, with a legend.

`text_rows` has the main numbers in one wide table. `tables` has all numbers, in several tables that
each fit a terminal of 80 columns. A heading can be understood without the legend.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import NamedTuple

from actors.notation.formatting import (
    counted,
    format_ratio,
    format_rounded,
    format_significant,
    listed,
)
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.extras.advice.assessment import Assessment, Reservation, Standing
from experiments.extras.advice.decision import Decision
from experiments.extras.advice.design import COMPUTED, Design, UnderLoad
from experiments.extras.advice.need import NeedVerdict
from experiments.extras.advice.phrases import describe_load
from experiments.extras.advice.plan import Purpose
from experiments.extras.advice.question import Question
from experiments.text.numbers import with_bound

HEADINGS = (
    "design", "peak req/s", "gain", "limited by", "latency ms", "leader wait s",
    "follower wait s", "crashes", "one order",
)  # fmt: skip
"""The released names of the columns of `text_rows`."""

MEANINGS: Mapping[Standing, str] = {
    NeedVerdict.ENOUGH: "it met your targets in the simulation",
    NeedVerdict.NO_RESERVE: "its headroom is smaller than the model's past error for similar peaks",
    Reservation.SMALL_SPEEDUP: "its gain over a simpler design is within the model's error",
    Reservation.UNTESTED: "its peak is high enough, but it has not run under this load",
    NeedVerdict.TOO_CLOSE: "the margin is within the noise of a short simulation",
    NeedVerdict.TOO_SLOW: "its latency is too high",
    NeedVerdict.OVERLOADED: "it cannot serve the load",
    Reservation.EXCLUDED: "it tolerates too few crashes, or lacks the total order that you need",
    NeedVerdict.FAILED: "its simulation ended with an error, which the notes explain",
}
"""What each value of the column `verdict` says about a design."""

_IN_LEGEND = (
    NeedVerdict.NO_RESERVE,
    NeedVerdict.TOO_CLOSE,
    Reservation.SMALL_SPEEDUP,
    Reservation.UNTESTED,
)
"""The verdicts that do not explain themselves."""


class DesignColumn(NamedTuple):
    """A heading, the function that returns the cell of a design, and what the cells mean."""

    heading: str
    cell: Callable[[Assessment], str]
    meaning: str = ""


class DesignTable(NamedTuple):
    """A table with a row for each design, and without empty columns."""

    title: str
    headings: list[str]
    rows: list[list[str]]

    @property
    def numeric_headings(self) -> list[str]:
        """The headings of the right-aligned columns."""
        textual = {column.heading for column in (_NAME, BOTTLENECK, _VERDICT)}
        return [heading for heading in self.headings if heading not in textual]


def _downtime_cell(name: str, row: Assessment) -> str:
    wait_s = row.design.wait_s(name)
    if not wait_s.value > 0:
        return ""
    if not row.is_downtime_noticeable(name):
        return "none"
    return with_bound(format_rounded(wait_s.value, 2), wait_s.bound)


def _latency_cell(row: Assessment) -> str:
    return format_significant(row.design.latency_ms) if row.design.latency_ms > 0 else ""


def _setting_cell(value: float) -> str:
    return f"{value:,.10g}" if value else ""


_NAME = DesignColumn("design", lambda row: row.design.name)
PEAK = DesignColumn(
    "peak req/s", lambda row: row.design.peak, "the highest throughput that the design sustains"
)
BOTTLENECK = DesignColumn(
    "bottleneck", lambda row: row.design.limit, "the resource that is saturated at the peak"
)
_GUARANTEES = (
    DesignColumn(
        "crashes tolerated",
        lambda row: str(row.design.crashes_tolerated),
        "how many hosts may crash without stopping the service",
    ),
    DesignColumn(
        "total order",
        lambda row: "yes" if row.design.total_order else "no",
        "whether all requests are in one order, and not only those of one group",
    ),
)
_TUNING = (
    DesignColumn(
        "window",
        lambda row: _setting_cell(row.design.window),
        "how many batches may be in flight at once",
    ),
    DesignColumn(
        "batch bytes",
        lambda row: _setting_cell(row.design.batch_bytes),
        "the size of a full batch of requests",
    ),
    DesignColumn(
        "batch delay ms",
        lambda row: _setting_cell(row.design.batch_delay_ms),
        "how long a request may wait for others to join its batch",
    ),
    DesignColumn(
        "relay groups",
        lambda row: _setting_cell(row.design.relay_groups),
        "how many relays get each request from the leader",
    ),
)
_COSTS = (
    DesignColumn(
        "latency ms at low load", _latency_cell, "the mean latency while requests hardly queue"
    ),
    DesignColumn(
        "downtime s, leader crash",
        partial(_downtime_cell, "leader_wait_s"),
        "the longest latency after the leader hangs",
    ),
    DesignColumn(
        "downtime s, follower crash",
        partial(_downtime_cell, "follower_wait_s"),
        "the longest latency after a follower hangs",
    ),
)
_VERDICT = DesignColumn(
    "verdict", lambda row: row.standing.value, "whether the design meets your targets"
)


def text_rows(decision: Decision) -> list[list[str]]:
    """Return the cells below `HEADINGS` for each design."""
    speedup, _ = _speedup_columns(decision)
    columns = (_NAME, PEAK, speedup, BOTTLENECK, *_COSTS, *_GUARANTEES)
    return [[column.cell(row) for column in columns] for row in decision.assessments]


def tables(decision: Decision) -> list[DesignTable]:
    """Return the tables for the peaks, the costs, and the needed load if there is one."""
    filled = [_table(*titled, decision.assessments) for titled in _columns(decision).items()]
    return [table for table in filled if len(table.headings) > 1]


def column_meanings(decision: Decision) -> dict[str, str]:
    """Return what each column of the `tables` means, by its heading. The first needs no words."""
    return {each.heading: each.meaning for each in chain(*_columns(decision).values())}


def _columns(decision: Decision) -> dict[str, list[DesignColumn]]:
    """Return the columns after the design's name, by the title of their table."""
    columns = {
        "Peaks and guarantees": [PEAK, *_speedup_columns(decision), BOTTLENECK, *_GUARANTEES],
        "Settings and costs": [*_TUNING, *_COSTS],
    }
    if decision.baseline.design.under_load:
        columns[_title_of_need(decision.question)] = [*_load_columns(decision)]
    return columns


def _table(title: str, columns: Sequence[DesignColumn], rows: Sequence[Assessment]) -> DesignTable:
    cells = {column.heading: [*map(column.cell, rows)] for column in (_NAME, *columns)}
    filled = {heading: column for heading, column in cells.items() if any(column)}
    return DesignTable(
        title, list(filled), [list(row) for row in zip(*filled.values(), strict=True)]
    )


def _speedup_columns(decision: Decision) -> tuple[DesignColumn, DesignColumn]:
    baseline, best_setting = decision.baseline.design, decision.best_setting

    def over_baseline(row: Assessment) -> str:
        return "" if row.design is baseline else _speedup_cell(row.design, baseline)

    def over_best_setting(row: Assessment) -> str:
        is_compared = row.design.needs_building and best_setting is not baseline
        return _speedup_cell(row.design, best_setting) if is_compared else ""

    return (
        DesignColumn(
            "gain over one leader", over_baseline, "the peak, as a multiple of a single leader's"
        ),
        DesignColumn(
            "gain over best setting",
            over_best_setting,
            "the peak, as a multiple of the best one that needs only other settings",
        ),
    )


def _speedup_cell(design: Design, baseline: Design) -> str:
    speedup = design.speedup_over(baseline)
    if speedup is None:
        return ""
    text = with_bound(f"{format_ratio(speedup.times.value)}x", speedup.times.bound)
    return text if design.is_simulated_like(baseline) else COMPUTED + text


def _title_of_need(question: Question) -> str:
    title = f"Under {describe_load(question)}"
    if question.p99_ms:
        title += f", for a p99 of at most {question.p99_ms:,.10g} ms"
    return title


def _load_columns(decision: Decision) -> Iterator[DesignColumn]:
    yield PEAK
    yield DesignColumn(
        "p99 ms",
        lambda row: _p99_cell(row, row.design.healthy),
        "the latency that 99% of the requests stay within, under your load",
    )
    if degraded := decision.baseline.design.degraded:
        yield from _degraded_columns(degraded.hosts_down)
    yield _VERDICT


def _degraded_columns(hosts_down: int) -> Iterator[DesignColumn]:
    """Yield the peak and the latency while hosts are down. A row with fewer down says so."""

    def peak_cell(row: Assessment) -> str:
        state = row.design.degraded
        if state is None:
            return ""
        return with_count(COMPUTED + format_rounded(row.design.sustained_rps_in(state)), state)

    def p99_cell(row: Assessment) -> str:
        state = row.design.degraded
        return with_count(_p99_cell(row, state), state) if state else ""

    def with_count(cell: str, state: UnderLoad) -> str:
        is_other_count = bool(cell) and state.hosts_down != hosts_down
        return f"{cell} ({state.hosts_down} down)" if is_other_count else cell

    condition = f"with {counted(hosts_down, 'host')} down"
    yield DesignColumn(
        f"peak req/s {condition}",
        peak_cell,
        "the computed peak after the worst-case hosts have failed",
    )
    yield DesignColumn(
        f"p99 ms {condition}", p99_cell, "the p99 under your load, once the failover is complete"
    )


def _p99_cell(row: Assessment, state: UnderLoad | None) -> str:
    if state is None:
        return ""
    if state.p99_ms:
        return format_significant(state.p99_ms)
    return AT_LEAST + format_significant(state.p99_ms_min) if state in row.surely_slow else ""


def legend(decision: Decision) -> list[str]:
    """Return sentences that explain the marks and the columns of the tables."""
    sentences = [*_legend_of_peaks(decision), *_legend_of_costs(decision.designs)]
    if decision.baseline.design.under_load:
        sentences += _legend_of_load(decision)
    return sentences


def _legend_of_peaks(decision: Decision) -> Iterator[str]:
    designs, baseline = decision.designs, decision.baseline.design
    has_computed = any(
        design.degraded or (design.computed_rps and not design.simulated_rps) for design in designs
    )
    has_bounds = any(design.is_lower_bound for design in designs)
    if has_computed:
        yield f"{COMPUTED} computed from host limits, not simulated."
    if has_bounds:
        yield f"{AT_LEAST} a setting limited the simulation, so the peak is higher."
    if any(design.simulated_rps for design in designs):
        yield f"Peaks {'without a mark ' if has_computed or has_bounds else ''}are simulated."
    if names := [row.design.name for row in decision.assessments if row.is_peak_overestimated]:
        yield (
            f"CPU-bound external systems with {listed(names, 'or')} fell short of the "
            "modelled peak."
        )
    if decision.best_setting is not baseline:
        yield (
            f"The best setting, by peak throughput and simplicity, is {decision.best_setting.name}."
        )
    if baseline.is_lower_bound:
        yield "Gains are upper bounds. A gain in parentheses compares two bounds."


def _legend_of_costs(designs: Sequence[Design]) -> Iterator[str]:
    if any(design.leader_wait_s for design in designs):
        yield "Latency is the mean. Downtime is the longest latency after that host hangs."
    if any(design.cut_short for design in designs):
        yield f"Downtime marked {AT_LEAST} lasted until its simulation ended."


def _legend_of_load(decision: Decision) -> Iterator[str]:
    designs = decision.designs
    if any(design.degraded for design in designs):
        yield "Hosts down: the worst-case hosts have failed, and failover is complete."
    if steered := [design.name for design in designs if design.needs_successor]:
        yield (
            f"A crashed leader is replaced by the best host in these rows: {listed(steered)}. "
            "In the others, the worst host wins the election."
        )
    simulated_rps, _ = designs[0].curve.get(Purpose.LOAD.value, (0.0, 0.0))
    if simulated_rps > (decision.question.load_rps or 0):
        yield f"The load was simulated as {format_rounded(simulated_rps)} requests/s."
    shown = {row.standing for row in decision.assessments}
    for standing in _IN_LEGEND:
        if standing in shown:
            yield f"{standing.value.capitalize()}: {MEANINGS[standing]}."
