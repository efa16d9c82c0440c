"""Writes the findings of a sweep that compares the peaks of protocols in several combinations.

`gain_spread` has decided which gains are known. This module only puts them into words.
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import islice
from pathlib import Path

from dashboards.findings.comparison import Comparison, compare
from dashboards.findings.facts import reversal_in_words
from dashboards.findings.gain_spread import GainAt, GainSpread
from dashboards.findings.peaks import (
    NO_PEAK,
    missed_clause,
    missed_peaks,
    peaks_fact,
    saturated,
    what_limited,
)
from dashboards.findings.study import Fact, Findings
from dashboards.findings.sweep import Sweep
from dashboards.findings.sweep_words import NAMED_MAX, SweepWords, upper_first
from dashboards.findings.trends import are_close, trends
from dashboards.findings.words import SAME, UNCLEAR, names_of, other_options, values_of
from dashboards.style.theme import protocol_name
from experiments.analysis.wording import sentences
from experiments.results.estimates.estimate import format_ratio, judge
from experiments.results.estimates.gains import Gain
from experiments.results.measures import THROUGHPUT
from experiments.results.word_lists import listed

_IN_SENTENCE_MAX = 3
"""The main sentence has the gains of up to so many protocols. The others follow it."""

_FACTS_MAX = 3
"""Up to so many combinations get a fact each. Of more, only the extremes do."""

_TIE_SHARE = 0.025
"""Gains that are this close to the largest or the smallest one are named with it."""


def of_gains(sweep: Sweep, spreads: Sequence[GainSpread], folder: Path | None) -> Findings:
    """Report the gains over a baseline. The first of `spreads` must have a known one."""
    words = SweepWords(sweep)
    main = spreads[0]
    known = [spread for spread in spreads if spread.known]
    by_weight = sorted(main.gains, key=_weight, reverse=True)
    if len(spreads) == 1 and len(sweep.combinations) <= NAMED_MAX:
        sentence = sentences(*(_one_combination(at, words) for at in by_weight))
        details = [_where_unknown(main)]
    else:
        sentence = sentences(_all_combinations(spreads, words), _left_out(spreads, words))
        sentence = sentences(sentence, _where_unknown(main))
        details = [_extremes(main, words, is_alone=len(spreads) == 1), _trend(sweep, main, words)]
        details += [_further_gains(known), _reversal(main, words)]
    losses = [_loss(spread, words) for spread in known]
    sentence = sentences(sentence, *losses[:_IN_SENTENCE_MAX])
    foremost = by_weight[0].pair
    reason = sentences(
        *details,
        *(_where_unknown(spread) for spread in spreads[1:_IN_SENTENCE_MAX]),
        *losses[_IN_SENTENCE_MAX:],
        words.own_settings(),
        words.gaps(),
        saturated(sweep),
        other_options(*foremost.points_at_limit),
        missed_peaks(sweep, folder),
    )
    facts = [_gain_fact(title, at.pair, foremost) for title, at in _shown(main, words).items()]
    facts += peaks_fact(sweep)
    facts += [_protocol_fact(spread, words) for spread in known[1:]]
    without_baseline = [each for each in sweep.combinations if main.baseline not in each.curves]
    for pair in islice(compare(sweep.only(without_baseline)), _FACTS_MAX):
        facts.append(_gain_fact(upper_first(words.where(pair.settings)), pair, foremost))
    return Findings(sentence, reason, facts, comparison=foremost)


def _weight(at: GainAt) -> tuple[bool, bool, float]:
    """Return a key that prefers a known gain, then hosts with limits, and then a larger gain."""
    return at.is_known, at.pair.is_limited, at.gain.times.value


def _one_combination(at: GainAt, words: SweepWords) -> str:
    """Return a sentence on the peaks in one combination."""
    slower, faster = names_of(at.pair)
    gain = at.pair.gain
    if not at.is_known:
        clause = missed_clause(at.pair.points_at_limit)
    elif gain.verdict == "equal":
        clause = f"{slower} and {faster} reach about the same peak throughput"
    else:
        clause = f"{faster} reaches {gain.in_words} the peak throughput of {slower}{_noise([at])}"
    return f"{words.opening(at.combination.settings)}{clause}."


def _all_combinations(spreads: Sequence[GainSpread], words: SweepWords) -> str:
    """Return the range of the gains of the first protocols, and what was varied."""
    known = [spread for spread in spreads if spread.known]
    main, *others = known[:_IN_SENTENCE_MAX]
    name, baseline = protocol_name(main.protocol), protocol_name(main.baseline)
    clauses = [f"{name} reaches {_range(main)} the peak throughput of {baseline}"]
    clauses += [f"{protocol_name(spread.protocol)} {_range(spread)}" for spread in others]
    claim = ", and ".join(clauses) if len(clauses) == 2 else listed(clauses)
    all_known = [at for spread in known for at in spread.known]
    if all(at.pair.is_equal for at in all_known):
        names = listed([baseline, *(protocol_name(spread.protocol) for spread in known)])
        claim = f"{names} reach about the same peak throughput"
    noise = _noise(all_known)
    places = {tuple(at.combination.settings.values()) for at in all_known}
    if len(places) == 1:
        return f"{words.opening(main.known[0].combination.settings)}{claim}{noise}."
    if any(spread.unknown for spread in known):
        claim = f"{'where' if words.shared() else 'Where'} the peaks can be compared, {claim}"
    return f"{words.opening(words.shared())}{claim}, {words.scope()}{noise}."


def _left_out(spreads: Sequence[GainSpread], words: SweepWords) -> str:
    """Return where gains are unknown, so that the main sentence does not hold there; or ""."""
    names_by_place = defaultdict(list)
    for spread in spreads:
        if spread.unknown:
            where = words.places(spread.unknown, everywhere="in every combination")
            names_by_place[where].append(protocol_name(spread.protocol))
    clauses = [
        where if len(spreads) == 1 else f"for {listed(names)} {where}"
        for where, names in names_by_place.items()
    ]
    return f"The gain is unknown {'; and '.join(clauses)}." if clauses else ""


def _where_unknown(spread: GainSpread) -> str:
    """Return the ratios of the measured throughputs where the gain is unknown; or ""."""
    ratios = sorted(at.gain.times.value for at in spread.gains if not at.is_known)
    if not ratios:
        return ""
    span = " to ".join(dict.fromkeys(map(format_ratio, (ratios[0], ratios[-1]))))
    return (
        f"Where the gain is unknown, {protocol_name(spread.protocol)} had {span} times the "
        f"throughput of {protocol_name(spread.baseline)}."
    )


def _can_be_ranked(spread: GainSpread) -> bool:
    return not are_close([at.gain.times.value for at in spread.known])


def _noise(gains: Sequence[GainAt]) -> str:
    verdicts = {at.pair.gain.verdict for at in gains}
    is_noise = "unclear" in verdicts and "ahead" not in verdicts
    return ", but the difference may be noise" if is_noise else ""


def _range(spread: GainSpread) -> str:
    """Return the known gains, such as "1.80 to at least 5.1 times"."""
    smallest, largest = spread.ends
    if len(spread.known) == 1:
        return largest.in_words
    if _number(smallest) == _number(largest):
        return f"{_number(largest)} times"
    if not _can_be_ranked(spread) and not spread.are_exact:
        # Bounds are rounded outwards, so that the ends of a narrow range might change places.
        if any(at.gain.bound == "at least" for at in spread.known):
            return smallest._replace(bound="at least").in_words
        return largest._replace(bound="at most").in_words
    highest = spread.known[-1].gain
    has_hidden_bound = largest.bound != highest.bound
    if smallest.bound == "at least" or (smallest.bound == "exact" and has_hidden_bound):
        # Another gain may pass the highest one, so the words "at least" cover the whole range.
        top = _number(highest).removeprefix("at least ")
        return f"{_number(smallest._replace(bound='at least'))} to {top} times"
    opening = "" if smallest.bound == "exact" else "from "
    return f"{opening}{_number(smallest)} to {_number(largest)} times"


def _number(gain: Gain) -> str:
    """Return a gain without its interval, such as "2.5" or "at least 2.4"."""
    if gain.bound == "exact":
        return format_ratio(gain.times.value)
    return gain.in_words.removesuffix(" times")


def _extremes(spread: GainSpread, words: SweepWords, *, is_alone: bool) -> str:
    """Return where a gain is largest and smallest; "" if it hardly varies."""
    if not _can_be_ranked(spread):
        return ""

    def where(end: GainAt) -> str:
        ties = [
            at.combination.settings
            for at in spread.known
            if abs(at.gain.times.value / end.gain.times.value - 1) <= _TIE_SHARE
        ]
        return words.places(ties, everywhere="in every combination")

    smallest, largest = where(spread.known[0]), where(spread.known[-1])
    subject = "the gain" if spread.are_exact else "the measured gain"
    ratio = spread.known[-1].gain.times.over(spread.known[0].gain.times)
    noise = ", but that may be noise" if judge(ratio) == "unclear" else ""
    if not is_alone:
        subject += f" of {protocol_name(spread.protocol)}"
    claim = f"{subject} is largest {largest}, and smallest {smallest}{noise}."
    return f"Where it is known, {claim}" if spread.unknown else upper_first(claim)


def _trend(sweep: Sweep, spread: GainSpread, words: SweepWords) -> str:
    # With a single setting, the extremes already show the direction.
    if len(sweep.varied) < 2 or not _can_be_ranked(spread):
        return ""
    predicate = words.trends(trends(spread.readings, sweep))
    return f"It {predicate}." if predicate else ""


def _further_gains(known: Sequence[GainSpread]) -> str:
    """Return the gains for which the main sentence has no room."""
    further = known[_IN_SENTENCE_MAX:]
    ranges = listed(f"{protocol_name(spread.protocol)} {_range(spread)}" for spread in further)
    return f"The other protocols reach: {ranges}." if further else ""


def _reversal(spread: GainSpread, words: SweepWords) -> str:
    """Return where the baseline has the higher peak, if anywhere."""
    behind = [at for at in spread.known if at.gain.verdict == "ahead" and not at.gain.is_ahead]
    if not behind:
        return ""
    where = words.places([at.combination.settings for at in behind], everywhere="throughout")
    return f"{protocol_name(spread.baseline)} is ahead of {protocol_name(spread.protocol)} {where}."


def _loss(spread: GainSpread, words: SweepWords) -> str:
    """Return which guarantees a protocol gives up for its largest gain."""
    combination, gain, _ = spread.known[-1]
    if not (gain.is_ahead and gain.loss):
        return ""
    is_everywhere = len({at.gain.loss.in_words for at in spread.gains}) == 1
    opening = "" if is_everywhere else words.opening(combination.settings)
    return f"{opening}{protocol_name(spread.protocol)} {gain.loss.in_words}."


def _shown(spread: GainSpread, words: SweepWords) -> dict[str, GainAt]:
    """Return the gains that get a fact, by its title: each of a few, or else the extremes."""
    if len(spread.gains) <= _FACTS_MAX:
        return {upper_first(words.where(at.pair.settings)): at for at in spread.gains}
    largest, smallest = spread.known[-1], spread.known[0]
    gain = "gain" if spread.are_exact else "measured gain"
    if spread.unknown:
        gain = "known gain"
    extremes = {f"Largest {gain}": largest, f"Smallest {gain}": smallest}
    if largest is smallest:
        extremes = {"Only known gain": largest}
    return {f"{title}, {words.where(at.pair.settings)}": at for title, at in extremes.items()}


def _gain_fact(title: str, pair: Comparison, foremost: Comparison) -> Fact:
    gain = pair.gain
    if gain.bound == "unknown" or (gain.bound != "exact" and not gain.is_ahead):
        value = NO_PEAK
    elif not gain.is_ahead:
        value = f"{SAME} peak throughput" if gain.verdict == "equal" else UNCLEAR
    else:
        slower, faster = names_of(pair)
        value = f"{faster} reaches {gain.in_words} the peak of {slower}"
    rates = values_of([pair.faster, pair.slower], THROUGHPUT)
    limits = what_limited(pair.points_at_limit)
    text = sentences(
        f"The highest throughput is {rates}.", limits, reversal_in_words(foremost, pair)
    )
    return Fact(title, value, text, pair.settings)


def _protocol_fact(spread: GainSpread, words: SweepWords) -> Fact:
    title = f"{protocol_name(spread.protocol)} against {protocol_name(spread.baseline)}"
    text = _extremes(spread, words, is_alone=True)
    if len(spread.known) == 1:
        text = f"The gain is known only {words.place(spread.known[0].combination.settings)}."
    elif spread.unknown:
        text = sentences(text, _left_out([spread], words))
    return Fact(title, f"{upper_first(_range(spread))} the peak throughput", text, {})
