"""Writes the findings of a sweep as the values of one measure, such as the wait after a crash.

This answers every sweep that has no gains of peaks. In each combination, a protocol counts with its
highest throughput over the load, or with its only point if the load is among the settings.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from dashboards.findings.comparison import compared_point
from dashboards.findings.study import Fact, Findings
from dashboards.findings.sweep import Combination, Settings, Sweep
from dashboards.findings.sweep_words import NAMED_MAX, SweepWords, upper_first
from dashboards.findings.trends import Reading, are_close, is_flat, trends
from dashboards.findings.words import (
    all_have_prefix,
    behind,
    best_in_words,
    lowest_in_words,
    name_of,
    range_of,
    values_of,
)
from dashboards.style.theme import protocol_name
from experiments.analysis.wording import sentences
from experiments.results.estimates.bounds import Bounded
from experiments.results.estimates.estimate import (
    SAME_SHARE,
    Estimate,
    contrast,
    in_words,
    leading,
    ranked,
)
from experiments.results.estimates.intervals import Interval
from experiments.results.measures import MEASURES, THROUGHPUT
from experiments.results.rows import Point
from experiments.results.word_lists import listed

_IN_SENTENCE_MAX = 3
"""The main sentence has the values of up to so many protocols. Of more, the best and the worst."""

_FACTS_MAX = 4
"""Up to so many combinations get a fact each. Of more, only the extremes do."""

_NOTABLE_LEAD_TIMES = 1.25
"""A smaller lead is named only if a protocol has it in at least half of the combinations."""

_OVERLOADS_LENGTH_MAX = 110
"""The main sentence only counts the overloads if naming them takes more characters."""

_RATE = "arrival_rate_rps"

_WITHOUT_OVERLOAD = "where no protocol is overloaded"


class Quantity(NamedTuple):
    """A measure, and what the findings call it."""

    measure: str
    name: str
    link: str = "of"
    """The word between the name and a protocol."""

    @classmethod
    def of(cls, measure: str) -> "Quantity":
        """Return a measure under its usual name."""
        return cls(measure, MEASURES[measure].name)


class _Value(NamedTuple):
    """The point of one protocol in one combination."""

    settings: Settings
    point: Point
    estimate: Estimate


def of_values(sweep: Sweep, quantity: Quantity, condition: str = "") -> Findings:
    """Report a quantity for each protocol. `condition` opens the sentence, as "After a crash"."""
    words = SweepWords(sweep)
    measure = quantity.measure
    by_protocol = _values_by_protocol(sweep, measure)
    opening = upper_first(f"{condition} {words.where(words.shared())}".strip())
    claim = f"the {quantity.name} {_predicate(sweep, by_protocol, quantity, words)}"
    sentence = f"{opening}, {claim}." if opening else f"{upper_first(claim)}."
    if len(sweep.combinations) == 1:
        details = [_values_in_between(sweep, measure)]
    else:
        overloads = _without_value(sweep, quantity, words)
        is_long = len(overloads) > _OVERLOADS_LENGTH_MAX
        sentence = sentences(sentence, _overload_counts(sweep, measure) if is_long else overloads)
        details = [
            _further_values(sweep, measure),
            _extremes(sweep, quantity, words),
            _trends(sweep, by_protocol, words),
        ]
        winners = _winners(sweep, quantity, words)
        if overloads:  # They weigh more than the values that remain.
            details = [winners, overloads if is_long else "", *details, words.gaps()]
        else:
            details += [winners, words.gaps()]
    reason = sentences(*details, words.own_settings())
    return Findings(sentence, reason, list(_facts(sweep, by_protocol, quantity, words)))


def as_fact(title: str, sweep: Sweep, quantity: Quantity) -> Iterator[Fact]:
    """Yield one fact that sums up a quantity in a part of a study, if that part has values."""
    by_protocol = _values_by_protocol(sweep, quantity.measure)
    if not by_protocol:
        return
    words = SweepWords(sweep)
    values = _predicate(sweep, by_protocol, quantity, words)
    points = [value.point for values in by_protocol.values() for value in values]
    if len(sweep.combinations) == 1 and len(points) > 1:
        value = _verdict(points, quantity.measure)
    elif len(by_protocol) > 1:
        value = _overall_verdict(sweep, quantity)
    else:
        value = _span(next(iter(by_protocol.values())), quantity.measure)
    missing = _without_value(sweep, quantity, words), words.gaps()
    text = sentences(f"The {quantity.name} {values}.", *missing)
    shared = words.shared()
    yield Fact(", ".join(filter(None, [title, words.where(shared)])), value, text, shared)


def ranges_in_words(sweep: Sweep, measure: str) -> str:
    """Return the range of each protocol, such as "2.00 to 4.10 ms with Raft"; "" without values."""
    names = list(_values_by_protocol(_common_part(sweep, measure), measure))
    return _spans(sweep, names, measure) if names else ""


def points_of(sweep: Sweep, combination: Combination) -> list[Point]:
    """Return the point with which each protocol counts in a combination."""
    return [compared_point(curve, sweep.along) for curve in combination.curves.values()]


def _values_by_protocol(sweep: Sweep, measure: str) -> dict[str, list[_Value]]:
    """Return the values that exist, in ascending order. The protocol with the best comes first."""
    by_protocol: defaultdict[str, list[_Value]] = defaultdict(list)
    for combination in sweep.combinations:
        for point in points_of(sweep, combination):
            estimate = Estimate.of(point, measure)
            if not math.isnan(estimate.value):
                by_protocol[point["protocol"]].append(_Value(combination.settings, point, estimate))
    for values in by_protocol.values():
        values.sort(key=lambda value: value.estimate.value)
    sign = -1 if measure == THROUGHPUT else 1

    def mean(protocol: str) -> float:
        values = by_protocol[protocol]
        return sign * sum(value.estimate.value for value in values) / len(values)

    return {protocol: by_protocol[protocol] for protocol in sorted(by_protocol, key=mean)}


def _predicate(
    sweep: Sweep, by_protocol: Mapping[str, Sequence[_Value]], quantity: Quantity, words: SweepWords
) -> str:
    """Return what follows the name of the quantity in the main sentence."""
    measure, _, link = quantity
    if len(sweep.combinations) == 1:
        ordered = ranked(points_of(sweep, sweep.combinations[0]), measure)
        in_words_of = values_of if len(ordered) <= _IN_SENTENCE_MAX else range_of
        return f"is {in_words_of(ordered, measure)}"
    if not by_protocol:
        names = listed(map(protocol_name, sweep.protocols))
        return f"{link} {names} has no steady value, {words.scope()}"
    points = [(each, point) for each in sweep.combinations for point in points_of(sweep, each)]
    if len(points) <= NAMED_MAX and len(sweep.protocols) == 1:
        values = [f"{in_words(point, measure)} {words.place(at.settings)}" for at, point in points]
        return f"{link} {name_of(points[0][1])} is {', and '.join(values)}"
    scope = words.scope()
    if len(sweep.protocols) == 1:
        ((protocol, only),) = by_protocol.items()
        unless = _unless_overloaded(sweep, protocol, measure)
        return f"{link} {protocol_name(protocol)} is {_span(only, measure)}{unless}, {scope}"
    common = _common_part(sweep, measure)
    by_name = _in_sentence(_values_by_protocol(common, measure))
    return f"is {_spans(sweep, by_name, measure)}, {scope}"


def _common_part(sweep: Sweep, measure: str) -> Sweep:
    """Return the combinations that overload no protocol, or `sweep` if one has no value there.

    A range without the overloads of only its own protocol would favour the weakest protocol.
    """
    overloaded = [settings for some in _overloads(sweep, measure).values() for settings in some]
    if not overloaded or len(sweep.protocols) == 1:
        return sweep
    common = sweep.only([each for each in sweep.combinations if each.settings not in overloaded])
    has_all = len(_values_by_protocol(common, measure)) == len(sweep.protocols)
    return common if has_all else sweep


def _in_sentence(by_protocol: Mapping[str, Sequence[_Value]]) -> list[str]:
    protocols = list(by_protocol)
    return protocols if len(protocols) <= _IN_SENTENCE_MAX else [protocols[0], protocols[-1]]


def _spans(sweep: Sweep, names: Sequence[str], measure: str) -> str:
    common = _common_part(sweep, measure)
    by_protocol = _values_by_protocol(common, measure)
    spans = listed(
        f"{_span(by_protocol[name], measure)} with {protocol_name(name)}"
        + _unless_overloaded(common, name, measure)
        for name in names
    )
    return spans if common is sweep else f"{spans} {_WITHOUT_OVERLOAD}"


def _unless_overloaded(sweep: Sweep, protocol: str, measure: str) -> str:
    return " (unless overloaded)" if protocol in _overloads(sweep, measure) else ""


def _span(values: Sequence[_Value], measure: str) -> str:
    """Return the range of ascending values without their intervals, such as "2.00 to 4.10 ms"."""
    has_prefix = all_have_prefix([value.point for value in values], measure)
    lowest, highest = (
        end.estimate._replace(low=end.estimate.value, high=end.estimate.value).text(
            MEASURES[measure].unit, has_prefix=has_prefix
        )
        for end in (values[0], values[-1])
    )
    if lowest == highest:
        return highest
    if lowest.split()[-1] == highest.split()[-1] or not values[0].estimate.value:
        lowest, _ = lowest.rsplit(maxsplit=1)  # The unit stands once.
    return f"{lowest} to {highest}"


def _bounded(value: _Value) -> Bounded:
    estimate = value.estimate
    return Bounded.of(Interval(estimate.value, estimate.low, estimate.high), estimate.bounded.bound)


def _values_in_between(sweep: Sweep, measure: str) -> str:
    """Return the values of a single combination for which the main sentence has no room."""
    ordered = ranked(points_of(sweep, sweep.combinations[0]), measure)
    if len(ordered) <= _IN_SENTENCE_MAX:
        return ""
    return f"In between, it is {listed(values_of([point], measure) for point in ordered[1:-1])}."


def _further_values(sweep: Sweep, measure: str) -> str:
    by_protocol = _values_by_protocol(_common_part(sweep, measure), measure)
    further = [name for name in by_protocol if name not in _in_sentence(by_protocol)]
    return f"It is {_spans(sweep, further, measure)}." if further else ""


def _apart_from_overloads(sweep: Sweep, measure: str) -> str:
    """Return the subject of a sentence about only the values that exist."""
    return "Apart from overloads, it" if _overloads(sweep, measure) else "It"


def _extremes(sweep: Sweep, quantity: Quantity, words: SweepWords) -> str:
    """Return where the quantity is highest and lowest; "" if the main sentence has said so."""
    measure = quantity.measure
    common = _common_part(sweep, measure)
    if len(sweep.protocols) > 1 and _overloads(common, measure):
        return ""  # The protocols have their values in different combinations.
    by_protocol = _values_by_protocol(common, measure)
    varying = [values for values in by_protocol.values() if not is_flat([*map(_bounded, values)])]
    everywhere = [value for values in by_protocol.values() for value in values]
    if not varying or len(everywhere) <= NAMED_MAX:
        return ""
    ordered = sorted(everywhere, key=lambda value: value.estimate.value)
    if ordered[0].estimate.is_lower_bound:  # Its true value may be anywhere in the order.
        return ""

    def where(extreme: Estimate) -> str:
        names_by_place = defaultdict(list)
        for protocol, values in by_protocol.items():
            if ties := [each.settings for each in values if _may_tie(each.estimate, extreme)]:
                place = words.places(ties, everywhere="throughout")
                names_by_place[place].append(protocol_name(protocol))
        rivals = [each.estimate for each in everywhere if not _may_tie(each.estimate, extreme)]
        is_narrow = any(are_close([rival.value, extreme.value]) for rival in rivals)
        margin = f" (by less than {SAME_SHARE:.0%})" if is_narrow else ""
        if len(by_protocol) == 1:
            return next(iter(names_by_place)) + margin
        places = (f"for {listed(names)} {at}" for at, names in names_by_place.items())
        return ", or ".join(places) + margin

    opening = _apart_from_overloads(sweep, measure)
    if common is not sweep:
        opening = f"{upper_first(_WITHOUT_OVERLOAD)}, the {quantity.name}"
    elif all(value.point["faults"] for value in everywhere):
        # The main sentence may end with the values without faults.
        opening = f"In these runs with faults, {opening.lower()}"
    highest, lowest = where(ordered[-1].estimate), where(ordered[0].estimate)
    low, high = _bounded(ordered[0]), _bounded(ordered[-1])
    noise = ", but that may be noise" if low.interval.high >= high.interval.low else ""
    return f"{opening} is highest {highest}, and lowest {lowest}{noise}."


def _may_tie(one: Estimate, other: Estimate) -> bool:
    """Return whether two values read the same, or are both lower bounds and so have no order."""
    return one.number == other.number or (one.is_lower_bound and other.is_lower_bound)


def _trends(sweep: Sweep, by_protocol: Mapping[str, Sequence[_Value]], words: SweepWords) -> str:
    """Return the trends that every protocol has; "" if the extremes already show them."""
    if len(sweep.combinations) <= NAMED_MAX:
        return ""
    of_protocols = []
    for name in sweep.protocols:
        readings = [Reading(each.settings, _bounded(each)) for each in by_protocol.get(name, ())]
        of_protocols.append(trends(readings, sweep))
    first, *others = of_protocols
    shared = dict(item for item in first.items() if all(item in each.items() for each in others))
    return f"It {words.trends(shared)}." if shared else ""


def _places_by_winner(sweep: Sweep, measure: str) -> tuple[dict[str, list[Settings]], int]:
    """Return where each protocol is clearly the best, and in how many combinations several meet."""
    places = defaultdict(list)
    contests = [each for each in sweep.combinations if len(each.curves) > 1]
    for combination in contests:
        best, *tied = leading(points_of(sweep, combination), measure)
        estimate = Estimate.of(best, measure)
        if not tied and not math.isnan(estimate.value) and not estimate.is_lower_bound:
            places[name_of(best)].append(combination.settings)
    return dict(sorted(places.items(), key=lambda item: -len(item[1]))), len(contests)


def _places_behind_a_tie(sweep: Sweep, measure: str) -> dict[str, list[Settings]]:
    """Return all places where a protocol is clearly behind, if anywhere it is behind a tie."""
    places = defaultdict(list)
    behind_a_tie = set()
    for combination in sweep.combinations:
        points = points_of(sweep, combination)
        for point in behind(points, measure):
            places[name_of(point)].append(combination.settings)
            if len(leading(points, measure)) > 1:
                behind_a_tie.add(name_of(point))
    by_count = sorted(places.items(), key=lambda item: -len(item[1]))
    return {name: some for name, some in by_count if name in behind_a_tie}


def _has_notable_lead(sweep: Sweep, some: Sequence[Settings], measure: str) -> bool:
    """Return whether the best protocol of some combinations is far ahead in any of them."""
    for combination in sweep.combinations:
        if combination.settings in some:
            best, second, *_ = ranked(points_of(sweep, combination), measure)
            if not contrast(best, second, measure).times.value < _NOTABLE_LEAD_TIMES:
                return True
    return False


def _winners(sweep: Sweep, quantity: Quantity, words: SweepWords) -> str:
    """Return which protocol is the best where, and which are behind where the best ones tie."""
    measure = quantity.measure
    places, contests = _places_by_winner(sweep, measure)
    if not contests:
        return ""
    everywhere = "in every combination"
    statements = [
        f"{name} is clearly ahead {words.places(some, everywhere=everywhere)}."
        for name, some in places.items()
        # Beside another winner, even a small lead matters: it shows that the order changes.
        if len(places) > 1 or 2 * len(some) >= contests or _has_notable_lead(sweep, some, measure)
    ]
    names_by_place = defaultdict(list)
    for name, some in _places_behind_a_tie(sweep, measure).items():
        names_by_place[words.places(some, everywhere=everywhere)].append(name)
    for where, names in islice(names_by_place.items(), NAMED_MAX):
        verb = "is" if len(names) == 1 else "are"
        statements.append(f"{listed(names)} {verb} clearly behind the best {where}.")
    if not places and not statements:
        return "In no combination is one protocol clearly the best."
    return sentences(*statements)


def _overall_verdict(sweep: Sweep, quantity: Quantity) -> str:
    places, contests = _places_by_winner(sweep, quantity.measure)
    best = "Highest" if quantity.measure == THROUGHPUT else "Lowest"
    if not places:
        losers = _places_behind_a_tie(sweep, quantity.measure)
        if not losers:
            return "No protocol is clearly ahead"
        most = max(map(len, losers.values()))
        names = listed(name for name, some in losers.items() if len(some) == most)
        return f"Clearly behind in {most} of {contests} comparisons: {names}"
    if len(places) > 1:
        return "Which protocol is ahead depends on the settings"
    ((name, some),) = places.items()
    if len(some) == len(sweep.combinations):
        return f"{best} with {name} in every combination"
    return f"Clearly {best.lower()} with {name} in {len(some)} of {contests} comparisons"


def _overloads(sweep: Sweep, measure: str) -> dict[str, list[Settings]]:
    """Return where each protocol is overloaded, so that a latency has no value."""
    places = defaultdict(list)
    for combination in sweep.combinations:
        for point in points_of(sweep, combination):
            if Estimate.of(point, measure).is_overloaded:
                places[point["protocol"]].append(combination.settings)
    return places


def _without_value(sweep: Sweep, quantity: Quantity, words: SweepWords) -> str:
    statements = []
    for protocol, some in _overloads(sweep, quantity.measure).items():
        loads = _from_which_load(sweep, protocol, some, words)
        where = loads or words.places(some, everywhere="throughout")
        statements.append(f"{protocol_name(protocol)} is overloaded {where}.")
    return sentences(*statements)


def _overload_counts(sweep: Sweep, measure: str) -> str:
    """Return a sentence such as "Raft is overloaded in 3 and JPaxos in 1 of 6 combinations"."""
    counts = [
        f"{protocol_name(protocol)} {'' if index else 'is overloaded '}in {len(some)}"
        for index, (protocol, some) in enumerate(_overloads(sweep, measure).items())
    ]
    return f"{listed(counts)} of {len(sweep.combinations)} combinations."


def _from_which_load(
    sweep: Sweep, protocol: str, some: Sequence[Settings], words: SweepWords
) -> str:
    """Return between which offered loads overloads begin on each of a few curves; or ""."""
    if _RATE not in sweep.varied:
        return ""
    keys = [key for key in sweep.varied if key != _RATE]
    first_rps: dict[str, float] = {}
    sustained_rps: dict[str, float] = {}
    for settings, curves in sorted(sweep.combinations, key=lambda each: each.settings[_RATE]):
        curve = words.where({key: settings[key] for key in keys})
        if settings in some:
            first_rps.setdefault(curve, settings[_RATE])
        elif curve in first_rps:  # A higher load was sustained, or has no result.
            return ""
        elif protocol in curves:
            sustained_rps[curve] = settings[_RATE]
    if len(first_rps) > _IN_SENTENCE_MAX:
        return ""
    starts = []
    for curve, rps in first_rps.items():
        loads = f"already at {rps:,.10g}"
        if curve in sustained_rps:
            loads = f"at {rps:,.10g} but not at {sustained_rps[curve]:,.10g}"
        starts.append(f"{loads} requests/s {curve}".strip())
    return ", and ".join(starts)


def _facts(
    sweep: Sweep, by_protocol: Mapping[str, Sequence[_Value]], quantity: Quantity, words: SweepWords
) -> Iterator[Fact]:
    """Yield a fact for each of a few combinations, or else for those with the extremes."""
    if len(sweep.combinations) == 1 or not by_protocol:
        return
    titled = [(upper_first(words.where(each.settings)), each) for each in sweep.combinations]
    are_extremes = len(titled) > _FACTS_MAX
    if are_extremes:
        titled = [
            (f"{title}, {words.where(combination.settings)}", combination)
            for title, combination in _extreme_combinations(sweep, by_protocol, quantity).items()
        ]
    for title, combination in titled:
        points = ranked(points_of(sweep, combination), quantity.measure)
        pair = ""
        if len(points) > 1:
            value = _verdict([points[0], points[-1]] if are_extremes else points, quantity.measure)
            if are_extremes and len(points) > 2:
                pair = f", between {name_of(points[0])} and {name_of(points[-1])}"
        else:
            value = upper_first(in_words(points[0], quantity.measure))
        text = f"The {quantity.name} is {values_of(points, quantity.measure)}."
        yield Fact(title + pair, value, text, combination.settings)


def _extreme_combinations(
    sweep: Sweep, by_protocol: Mapping[str, Sequence[_Value]], quantity: Quantity
) -> dict[str, Combination]:
    """Return where protocols differ most and least or, for a single one, where its extremes are."""
    differences = []
    for combination in sweep.combinations:
        best, *others = ranked(points_of(sweep, combination), quantity.measure)
        if not others or Estimate.of(best, quantity.measure).is_lower_bound:
            continue
        difference = contrast(best, others[-1], quantity.measure)
        if difference.times.value >= 1:
            differences.append((difference.times.value, combination))
        elif difference.verdict == "ahead":  # Only the worse one is overloaded.
            differences.append((math.inf, combination))
    if len(differences) > 1:
        ordered = [combination for _, combination in sorted(differences, key=lambda pair: pair[0])]
        return {"Largest difference": ordered[-1], "Smallest difference": ordered[0]}
    values = sorted(
        (value for values in by_protocol.values() for value in values),
        key=lambda value: value.estimate.value,
    )
    by_settings = {id(each.settings): each for each in sweep.combinations}
    highest = "Highest without overload" if _overloads(sweep, quantity.measure) else "Highest"
    ends = {highest: values[-1], "Lowest": values[0]}
    return {title: by_settings[id(value.settings)] for title, value in ends.items()}


def _verdict(points: Sequence[Point], measure: str) -> str:
    """Return which of several points is the best, and by how much, in a few words."""
    if all(math.isnan(Estimate.of(point, measure).value) for point in points):
        return "No protocol has a steady value"
    if Estimate.of(ranked(points, measure)[0], measure).is_lower_bound:
        return "The order is unknown, as the lowest value is only a bound"
    if MEASURES[measure].unit == "ms":
        return lowest_in_words(points, measure)
    if tie := best_in_words(points, measure):
        return tie
    best, second, *_ = ranked(points, measure)
    difference = contrast(best, second, measure)
    if measure == THROUGHPUT:
        return f"{name_of(best)} has {difference.in_words} the throughput of {name_of(second)}"
    return f"{name_of(second)} takes {difference.in_words} as long as {name_of(best)}"
