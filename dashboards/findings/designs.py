"""Reports which way to offload a leader is best under each condition, and what it gives up."""

from collections.abc import Sequence

from dashboards.findings.facts import NO_PEAK
from dashboards.findings.measured_conditions import conditions_of
from dashboards.findings.relief import usual_hosts
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import best_in_words, name_of, named, price_of, range_of
from dashboards.plots.designs import Panel, classified
from experiments.results.estimate import ranked
from experiments.results.gains import gain_over
from experiments.results.limits import is_peak
from experiments.results.measures import THROUGHPUT
from experiments.results.rows import Point, cell, points_in

_CONDITIONS = ("request_bytes", "faults", "regions", "arrival_rate_rps", "kv_conflict_fraction")
"""The settings that distinguish the panels."""


def compare_designs(study: Study) -> Findings:
    """Compare the best design with a single leader. Each panel of the figure gives a fact."""
    points = classified(study.points)
    hosts = usual_hosts(points)
    by_panel: dict[Panel, list[Point]] = {}
    for point in points_in(points[points["replicas"] == hosts]):
        by_panel.setdefault(cell(point, "panel"), []).append(named(point, cell(point, "design")))
    panels = sorted(by_panel)
    of_peaks = [panel for panel in panels if not panel.is_price]
    main = of_peaks[len(of_peaks) // 2] if of_peaks else panels[0]
    sentence, reason = _main_finding(main, by_panel[main])
    return Findings(
        f"{main.title}, {hosts} hosts: {sentence}",
        reason,
        [_fact(panel, by_panel[panel], hosts) for panel in panels],
        conditions=conditions_of(by_panel[main]),
    )


def _main_finding(panel: Panel, points: Sequence[Point]) -> tuple[str, str]:
    """Return the end of the main sentence and, if it names a price, the best design without one."""
    baseline, *others = points  # The first has one leader, if any has.
    if panel.is_price or not others:
        return f"the {_values(panel, points)}", ""
    best, *rest = ranked(others, THROUGHPUT)
    best_gain = gain_over(best, baseline)
    if not best_gain.is_over_a_peak:
        return f"the {_values(panel, points)}", ""
    free = [design for design in rest if not gain_over(design, baseline).loss]
    reason = ""
    if best_gain.loss and free:
        reason = f"Without giving up a guarantee, {_gain_in_words(free[0], baseline)}"
    return _gain_in_words(best, baseline), reason


def _gain_in_words(design: Point, baseline: Point) -> str:
    gain = gain_over(design, baseline)
    if not gain.is_ahead:
        return f"no design is clearly faster than {name_of(baseline)}."
    peak = f"the peak throughput of {name_of(baseline)}"
    return f"{name_of(design)} reaches {gain.in_words} {peak}{price_of(gain)}."


def _fact(panel: Panel, rows: Sequence[Point], hosts: int) -> Fact:
    best = ranked(rows, panel.measure)[0]
    value = best_in_words(rows, panel.measure) or f"Best: {name_of(best)}"
    if panel.measure == THROUGHPUT and not all(map(is_peak, rows)):
        value = NO_PEAK
    settings = {key: cell(best, key) for key in _CONDITIONS}
    return Fact(panel.title, value, f"The {_values(panel, rows)}", {**settings, "replicas": hosts})


def _values(panel: Panel, rows: Sequence[Point]) -> str:
    return f"{panel.axis.name.lower()} is {range_of(rows, panel.measure)}."
