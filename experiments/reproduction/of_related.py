"""The claims of the papers on other protocols that offload the leader.

`CLAIMS`, at the end, lists them. Each names the function that judges it from the measured points,
and returns our value, the verdict and the data of its figure.
"""

from functools import cache

from experiments.extras.checking import message_counts
from experiments.reproduction.claim import Claim, Finding, grade, grade_minimum, series_of
from experiments.reproduction.groups import RELATED
from experiments.reproduction.readings import Points, measured, ratios_by, why_bounded
from experiments.storage import presentations
from experiments.storage.claim_evidence import Evidence, Mark
from experiments.text.numbers import spelled_out_times

_SUITE = "family"
"""The suite that measures the peak throughput of these protocols, by hosts and request size.

`Points` holds a table of results per suite name.
"""

_TREND_RATIO_MIN = 1.1
"""A throughput below the claimed one still counts as a trend if it is 10% above JPaxos."""

_LINEAR_GROWTH_TOLERANCE = 1.2
"""Messages count as growing linearly if they grow by at most 20% more than the hosts do."""

_FEW_HOSTS = 5
_MANY_HOSTS = 25


def _judge_pigpaxos_ratio(points: Points) -> Finding:
    return _judge_against_jpaxos(points, "pigpaxos", claimed=3)


def _judge_compartmentalized_ratio(points: Points) -> Finding:
    finding = _judge_against_jpaxos(points, "compartmentalized", claimed=6)
    return finding._replace(reason=f"{finding.reason} The paper adds machines instead.")


def _judge_against_jpaxos(points: Points, protocol: str, claimed: float) -> Finding:
    """Compare with JPaxos on the most hosts, at the request size with the best ratio."""
    hosts = int(points[_SUITE]["replicas"].max())
    rows = measured(points, _SUITE, protocol, replicas=hosts)
    jpaxos = measured(points, _SUITE, "jpaxos", replicas=hosts)
    ratios = ratios_by("request_bytes", rows, jpaxos)
    size = max(ratios, key=lambda request_bytes: ratios[request_bytes].value)
    evidence = Evidence(
        x_title="Request size (bytes)",
        y_title="Speedup over JPaxos",
        series=(series_of(presentations.find_presentation(protocol).label, protocol, ratios),),
        mark=Mark(f"claimed: {claimed:g} times", "y", claimed),
        is_x_log=True,
    )
    return Finding(
        f"{spelled_out_times(ratios[size])} with {size:,}-byte requests",
        grade_minimum(ratios[size], reproduced_from=claimed, trend_from=_TREND_RATIO_MIN),
        f"The best peak speedup on {hosts} identical hosts.",
        evidence,
        why_bounded("request_bytes", rows, jpaxos),
    )


@cache
def _growth_of_messages(protocol: str) -> float:
    """Return the factor by which messages per request grow from few hosts to many."""
    # Replicas send their votes only to the leader. Votes to all would be quadratic in any protocol.
    few = message_counts.count(protocol, accept_to="leader", replicas=_FEW_HOSTS)
    many = message_counts.count(protocol, accept_to="leader", replicas=_MANY_HOSTS)
    return many.network_messages / few.network_messages


def _judge_mandator_messages(_: Points) -> Finding:
    mandator = _growth_of_messages("mandator")
    spaxos = _growth_of_messages("spaxos")
    linear = _MANY_HOSTS / _FEW_HOSTS
    step = f"{_FEW_HOSTS} to {_MANY_HOSTS}"
    evidence = Evidence(
        x_title="Hosts",
        y_title="Message growth factor",
        series=(
            series_of("Mandator", "mandator", {step: mandator}),
            series_of("S-Paxos", "spaxos", {step: spaxos}),
        ),
        mark=Mark("claimed: linear", "y", linear),
        kind="bars",
    )
    return Finding(
        f"{mandator:.1f} times, S-Paxos {spaxos:.0f} times",
        grade(reproduced=mandator <= _LINEAR_GROWTH_TOLERANCE * linear, trend=False),
        f"Growth in messages per request from {step} hosts.",
        evidence,
    )


CLAIMS = (
    Claim(
        "pigpaxos-ratio",
        "With many nodes, PigPaxos reaches over 3 times the throughput of Paxos",
        "over 3 times",
        (_SUITE,),
        _judge_pigpaxos_ratio,
        group=RELATED,
    ),
    Claim(
        "compartmentalized-ratio",
        "Compartmentalized MultiPaxos reaches 6 times the throughput of MultiPaxos",
        "6 times",
        (_SUITE,),
        _judge_compartmentalized_ratio,
        group=RELATED,
    ),
    Claim(
        "mandator-messages",
        "Mandator sends O(n) messages per batch instead of O(n^2)",
        "n instead of n^2",
        (_SUITE,),
        _judge_mandator_messages,
        group=RELATED,
    ),
)
