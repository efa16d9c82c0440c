"""The main claims of the S-Paxos paper, judged by our measurements of the authors' Java code.

The claims in `of_paper` rest on the profile `srds12`, whose share of execution is assumed. Here the
peaks are simulated with the profile `java17`, which is fitted to the CPU time of the authors'
JPaxos of 2021. The load of the followers and the latency need no model: they are the measurements
themselves, which `validation.toml` stores. The latency is compared with JPaxos of 2012, which has
the same timer as S-Paxos. docs/internals/validation.md has the method.
"""

from collections.abc import Mapping

from actors.notation.formatting import joined
from experiments.model.model_errors import Statistic
from experiments.reproduction.claim import Claim, Finding, grade, series_of
from experiments.reproduction.groups import MEASURED
from experiments.reproduction.main_claim import judge_ratio, judged_hosts, ratios_by_hosts
from experiments.reproduction.measurements import Source, sources
from experiments.reproduction.paper_rules import (
    LIGHT_LOAD_PERCENT_MAX,
    grade_latency,
    judge_growth,
    latency_evidence,
)
from experiments.reproduction.readings import Points
from experiments.storage.claim_evidence import Evidence, Mark

STUDY = "The authors' JPaxos and S-Paxos with Java 17"
"""The name of the CPU time measurements in `validation.toml`."""

_LATENCY_STUDY = "The authors' JPaxos and S-Paxos of 2012"

_REPLICAS = "java17_replicas"
_HOSTS = "Hosts"

_NARROW = 0.01
"""A verdict on the latency is narrow if a change of one percentage point would overturn it."""


def study(name: str = STUDY) -> Source:
    """Return stored measurements of the authors' code."""
    return next(source for source in sources() if source.name == name)


def _cpu_times_us(protocol: str) -> dict[int, tuple[float, ...]]:
    """Return the CPU time per request at the leader and at a follower, by host count."""
    return {
        int(point.settings["replicas"]): point.usage.cpu_us
        for point in study().usages
        if point.settings["protocol"] == protocol
    }


def _latencies_ms(protocol: str, statistic: Statistic) -> dict[int, float]:
    """Return the latency at a low load, by number of hosts."""
    return {
        int(point.settings["replicas"]): point.by_statistic_ms[statistic]
        for point in study(_LATENCY_STUDY).latencies
        if point.settings["protocol"] == protocol
    }


def _latency_increases(statistic: Statistic) -> dict[int, float]:
    """Return the share that S-Paxos adds to the latency of JPaxos, by number of hosts."""
    jpaxos_ms = _latencies_ms("jpaxos", statistic)
    spaxos_ms = _latencies_ms("spaxos", statistic)
    return {hosts: spaxos_ms[hosts] / jpaxos_ms[hosts] - 1 for hosts in jpaxos_ms}


def _format_increases(increases: Mapping[int, float]) -> str:
    return ", ".join(f"{share:+.0%} with {hosts} hosts" for hosts, share in increases.items())


def _judge_ratio(points: Points) -> Finding:
    finding = judge_ratio(points, _REPLICAS)
    hosts = judged_hosts(points, _REPLICAS)
    # With a CPU bottleneck, the speedup is the ratio of the CPU times at the busiest hosts.
    jpaxos_us = _cpu_times_us("jpaxos")
    spaxos_us = _cpu_times_us("spaxos")
    real_ratios = {count: max(jpaxos_us[count]) / max(spaxos_us[count]) for count in jpaxos_us}
    most_real_hosts = max(real_ratios)
    evidence = Evidence(
        x_title=_HOSTS,
        y_title="Speedup over JPaxos",
        series=(
            series_of("model", "spaxos", ratios_by_hosts(points, _REPLICAS)),
            series_of("from measured CPU time", "spaxos", real_ratios, is_secondary=True),
        ),
        mark=Mark("claimed: 5 times", "y", 5),
    )
    return finding._replace(
        reason=f"Simulated peak speedup on {hosts} hosts. On {most_real_hosts} real hosts, the "
        f"JPaxos leader used {real_ratios[most_real_hosts]:.1f} times as much CPU per request as "
        "the busiest S-Paxos host.",
        evidence=evidence,
        caveat=joined(
            finding.caveat,
            "The simulation gives both protocols JPaxos's costs, whereas the measured ratio also "
            "compares two code bases.",
        ),
    )


def _judge_grows(points: Points) -> Finding:
    return judge_growth(points, _REPLICAS)


def _judge_followers(_points: Points) -> Finding:
    percents = {
        hosts: 100 * follower_us / leader_us
        for hosts, (leader_us, follower_us) in _cpu_times_us("jpaxos").items()
    }
    highest = max(percents.values())
    evidence = Evidence(
        x_title=_HOSTS,
        y_title="CPU relative to the leader (%)",
        series=(series_of("JPaxos follower", "jpaxos", percents),),
        mark=Mark("claimed: lightly loaded", "y", 0, LIGHT_LOAD_PERCENT_MAX),
        kind="bars",
    )
    return Finding(
        ours=f"{min(percents.values()):.0f}% to {highest:.0f}% of the leader's CPU",
        verdict=grade(reproduced=highest <= LIGHT_LOAD_PERCENT_MAX, trend=False),
        reason="CPU time measured in the authors' JPaxos, without any model.",
        evidence=evidence,
    )


def _judge_latency(_points: Points) -> Finding:
    increases = _latency_increases(Statistic.MEAN)
    of_medians = _format_increases(_latency_increases(Statistic.MEDIAN))
    percents = {hosts: 100 * increase for hosts, increase in increases.items()}
    verdict = grade_latency(increases.values())
    caveat = (
        "Both systems poll for outgoing replies every 10 ms, and these latencies include that "
        "delay."
    )
    nearby = ([increase + step for increase in increases.values()] for step in (-_NARROW, _NARROW))
    if any(grade_latency(shares) != verdict for shares in nearby):
        caveat += " A difference of one percentage point would change the verdict."
    return Finding(
        ours=_format_increases(increases),
        verdict=verdict,
        reason="Mean latency measured in the authors' 2012 code at 100 requests/s. The median "
        f"changes by {of_medians}.",
        evidence=latency_evidence(percents),
        caveat=caveat,
    )


CLAIMS = (
    Claim(
        claim_id="java-ratio",
        claim="With these costs, S-Paxos reaches up to 5 times the throughput of JPaxos",
        paper="5 times",
        suites=(_REPLICAS,),
        judge=_judge_ratio,
        group=MEASURED,
    ),
    Claim(
        claim_id="java-grows",
        claim="With these costs, S-Paxos throughput grows with the host count",
        paper="up to 7 to 11 hosts",
        suites=(_REPLICAS,),
        judge=_judge_grows,
        group=MEASURED,
        filter={"protocol": "spaxos"},
    ),
    Claim(
        claim_id="java-followers",
        claim="In the authors' code, JPaxos followers are only lightly loaded",
        paper="lightly",
        suites=(_REPLICAS,),
        judge=_judge_followers,
        group=MEASURED,
        filter={"protocol": "jpaxos"},
    ),
    Claim(
        claim_id="java-latency",
        claim="In the authors' code, S-Paxos has only about one third more latency",
        paper="+33%",
        suites=(_REPLICAS,),
        judge=_judge_latency,
        group=MEASURED,
    ),
)
