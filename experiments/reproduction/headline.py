"""Words the `MainResult` of a reproduction, for the terminal, the report and the dashboard."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from actors.notation.formatting import listed
from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.main_claim import CLAIMED_RATIO, exceeds_claim
from experiments.reproduction.main_result import MainResult, main_score, read_main_result
from experiments.reproduction.of_paper import ASSUMED_SHARE
from experiments.reproduction.paper_rules import CLAIMED_TO_GROW_UP_TO
from experiments.reproduction.preliminary import speedups_so_far
from experiments.reproduction.readings import COMPARED, peak_estimate
from experiments.reproduction.real_hosts.peak_table import SATURATING
from experiments.schema.rows import Point
from experiments.storage.reproduction_files import Score, Verdict, known_options
from experiments.suite.evaluations import DEFAULT, ON_REAL_HOSTS
from experiments.text.numbers import cautious_times, estimate_text, spelled_out_times
from experiments.text.tags import rule_name

SECOND_HAND = (
    "We know the paper's numbers only second-hand, from published notes and the authors' README."
)

_CLAIM = f"the paper's claim of up to {CLAIMED_RATIO} times"

_RELATIONS: Mapping[Verdict, str] = {
    "reproduced": "is consistent with",
    "trend": "only partly supports",
    "not reproduced": "falls far short of",
    "not testable": "are too few to test",
}
"""How a speedup with each verdict relates to the claim, unless it exceeds it."""


class Headline(NamedTuple):
    """What a reproduction found about the paper's main claim. Any part may be empty."""

    finding: str = ""
    """One sentence."""
    warnings: Sequence[str] = ()
    """The display names of the warnings about the runs behind the finding."""
    premises: Sequence[str] = ()
    """What the finding rests on."""
    loads: str = ""
    """The client counts and latencies of both peaks, beside their ratio."""


def read_headline(folder: Path, scores: Sequence[Score]) -> Headline:
    """Return the headline of a reproduction. It is empty for the evaluation of other papers."""
    if known_options(folder).get("evaluation", DEFAULT) not in (DEFAULT, ON_REAL_HOSTS):
        return Headline()
    score = main_score(scores)
    if score is None:
        return Headline(_preliminary_finding(speedups_so_far(folder)), premises=[SECOND_HAND])
    if "outdated" in score:
        return Headline(premises=[SECOND_HAND])
    return headline_of(read_main_result(folder, score))


def headline_of(result: MainResult) -> Headline:
    """Put a result into words."""
    if not result.speedups:
        finding = f"Runs failed or are missing, so {_CLAIM} the throughput is untested."
        return Headline(finding, premises=[SECOND_HAND])
    premises = [SECOND_HAND]
    if result.is_modelled:
        premises.append(_assumption(result))
    warnings = [rule_name(rule) for rule in result.warnings]
    return Headline(_finding(result), warnings, premises, _loads(result))


def _preliminary_finding(speedups: Mapping[int, Estimate]) -> str:
    if not speedups:
        return f"No runs have tested {_CLAIM} the throughput yet."
    by_hosts = listed(f"{spelled_out_times(each)} on {n} hosts" for n, each in speedups.items())
    return f"So far, the speedup of S-Paxos over JPaxos is {by_hosts}, which is preliminary."


def _finding(result: MainResult) -> str:
    condition = "In the model" if result.is_modelled else "With small requests"
    speedup = result.speedups[result.hosts]
    if speedup.bound == "unknown":
        return (
            f"{condition}, the speedup of S-Paxos over JPaxos on {result.hosts} hosts is unknown, "
            "because both throughputs are only bounds."
        )
    fewest_hosts = min(hosts for hosts, each in result.speedups.items() if each.bound != "unknown")
    # The verdict may rest on the interval, so the judged speedup states it.
    judged = spelled_out_times(speedup) if speedup.bound == "exact" else _times(speedup)
    speedups = f"{judged} the throughput of JPaxos on {result.hosts} hosts"
    if fewest_hosts < result.hosts:
        speedups = f"{_times(result.speedups[fewest_hosts])} the throughput of JPaxos"
        speedups += f" on {fewest_hosts} hosts and {judged} on {result.hosts}"
    relation = _RELATIONS.get(result.verdict, "neither confirms nor refutes")
    if result.verdict == "reproduced" and exceeds_claim(speedup):
        relation = "exceeds"
    claim = _CLAIM
    if max(result.speedups) < CLAIMED_TO_GROW_UP_TO:
        claim += f" on up to {CLAIMED_TO_GROW_UP_TO} hosts"
    return f"{condition}, S-Paxos reaches {speedups}, which {relation} {claim}."


def _assumption(result: MainResult) -> str:
    sentence = (
        "The model is fitted to the paper's JPaxos rate, and one assumption decides its speedup: "
        f"that execution takes {ASSUMED_SHARE:.0%} of a request's CPU time."
    )
    if not result.other_shares:
        return sentence
    others = listed(f"{_times(each)} with {share:.0%}" for share, each in result.other_shares)
    return f"{sentence} The speedup would be {others}."


def _loads(result: MainResult) -> str:
    if not result.peaks:
        return ""
    speedup = spelled_out_times(result.speedups[result.hosts])
    spaxos, jpaxos = (_load(result.peaks[protocol]) for protocol in ("spaxos", "jpaxos"))
    return (
        f"On {result.hosts} hosts, the speedup is {speedup}: {spaxos}, and {jpaxos}. {SATURATING}"
    )


def _load(peak: Point) -> str:
    rate = estimate_text(_without_interval(peak_estimate(peak)), "requests/s")
    latency = estimate_text(_without_interval(Estimate.of(peak, "latency_ms_p50")), "ms")
    return (
        f"{COMPARED[peak['protocol']]} serves {rate} to {peak['clients']:,} clients at a median "
        f"latency of {latency}"
    )


def _times(speedup: Estimate) -> str:
    """Return a speedup without its interval. A bound states the safe end of that interval."""
    if speedup.bound == "exact":
        return spelled_out_times(_without_interval(speedup))
    return cautious_times(speedup)


def _without_interval(estimate: Estimate) -> Estimate:
    return estimate._replace(low=estimate.value, high=estimate.value)
