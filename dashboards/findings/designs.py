"""Reports which way to offload a leader is best under each condition, and what it gives up."""

from collections.abc import Sequence

from dashboards.findings.facts import NO_PEAK
from dashboards.findings.relief import usual_hosts
from dashboards.findings.study import Fact, Findings, Study
from dashboards.findings.words import best_in_words, conditions_of, price_of, range_of
from dashboards.plots.designs import Panel, classified
from experiments.results.estimate import contrast, ranked
from experiments.results.guarantees import given_up
from experiments.results.limits import Row, is_peak
from experiments.results.measures import THROUGHPUT

_CONDITIONS = ("request_bytes", "faults", "regions", "arrival_rate_rps", "kv_conflict_fraction")
"""The settings that distinguish the panels."""


def compare_designs(study: Study) -> Findings:
    """Compare the best design with a single leader. Each panel of the figure gives a fact."""
    found = classified(study.points)
    hosts = usual_hosts(found)
    by_panel: dict[Panel, list[Row]] = {}
    for row in found[found["replicas"] == hosts].to_dict("records"):
        by_panel.setdefault(row["panel"], []).append(row | {"name": row["design"]})
    panels = sorted(by_panel)
    peaks = [each for each in panels if not each.is_price]
    main = peaks[len(peaks) // 2] if peaks else panels[0]
    first, *others = rows = by_panel[main]  # The first has one leader, if any has.
    sentence, reason = f"the {_values(main, rows)}", ""
    if not main.is_price and others and is_peak(first):
        best, *others = ranked(others, THROUGHPUT)
        sentence = _gain(best, first)
        if given_up(best, first) and (free := [e for e in others if not given_up(e, first)]):
            reason = f"Without giving up a guarantee, {_gain(free[0], first)}"
    facts = [_fact(each, by_panel[each], hosts) for each in panels]
    return Findings(
        f"{main.title}, {hosts} hosts: {sentence}", reason, facts, conditions=conditions_of(rows)
    )


def _gain(design: Row, first: Row) -> str:
    found = contrast(design, first, THROUGHPUT)
    if found.verdict != "ahead" or found.better is first:
        return f"no design is clearly faster than {first['name']}."
    times = found.in_words if is_peak(design) else found.at_least
    return (
        f"{design['name']} reaches {times} the peak throughput of {first['name']}{price_of(found)}."
    )


def _fact(panel: Panel, rows: Sequence[Row], hosts: int) -> Fact:
    best = ranked(rows, panel.measure)[0]
    value = best_in_words(rows, panel.measure) or f"Best: {best['name']}"
    if panel.measure == THROUGHPUT and not all(map(is_peak, rows)):
        value = NO_PEAK
    settings = {key: best[key] for key in _CONDITIONS}
    return Fact(panel.title, value, f"The {_values(panel, rows)}", {**settings, "replicas": hosts})


def _values(panel: Panel, rows: Sequence[Row]) -> str:
    return f"{panel.axis.name.lower()} is {range_of(rows, panel.measure)}."
