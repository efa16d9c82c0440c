"""The claims of the S-Paxos paper, judged by `paper_rules` on real hosts, and a test of the model.

Real hosts may lack what a claim needs. `scorecard` then keeps our value, but gives no verdict.
"""

from collections.abc import Callable, Sequence
from functools import partial

from msgspec.structs import replace

from actors.notation.formatting import joined
from experiments.model.model_errors import CLOSE_SHARE
from experiments.reproduction import of_paper
from experiments.reproduction import paper_rules as rules
from experiments.reproduction.claim import Claim, Finding, agreed, grade, possible_values, series_of
from experiments.reproduction.groups import MODEL, REAL_HOSTS, is_testable
from experiments.reproduction.main_claim import CLAIMED_RATIO, judge_ratio
from experiments.reproduction.readings import COMPARED, NotMeasuredError, Points, fastest, measured
from experiments.reproduction.real_hosts import prediction
from experiments.reproduction.real_hosts.hardware import PREDICTED_HOSTS, Hardware
from experiments.reproduction.real_hosts.suites import why_left_out
from experiments.schema.bottleneck import Cause, cause_of
from experiments.storage.claim_evidence import Evidence, Mark
from experiments.storage.reproduction_files import Score
from experiments.suite.measured_suites import CLIENTS, LINKS, REPLICAS, UNLOADED
from experiments.text.numbers import spelled_out

PREFIX = "real-"
"""Prefixes the id that the same claim has on modelled hosts."""

_OTHER_SYSTEM = (
    "This is Python on modern hardware, so the absolute throughput says little about the authors' "
    "system."
)


def scorecard(hardware: Hardware, points: Points) -> list[Score]:
    """Return a row for each claim that has its points, or that the hardware cannot test."""
    reasons = why_not_testable(hardware)
    left_out = why_left_out(hardware).keys()
    scores = []
    for claim in CLAIMS:
        if (points.keys() | left_out) >= set(claim.suites):
            score = claim.score(points)
            if reason := reasons.get(claim.claim_id.removeprefix(PREFIX)):
                if score["verdict"] == "not measured":
                    score["ours"] = "not measured"
                score |= {"verdict": "not testable", "reason": reason, "caveat": ""}
            scores.append(score)
    return scores


def both_speedups(scores: Sequence[Score]) -> Evidence | None:
    """Return the CPU-bound and the link-bound speedup by host count, if a scorecard has both."""
    by_id = {score["id"]: score for score in scores}
    of_cpus, of_links = by_id.get(f"{PREFIX}spaxos-ratio"), by_id.get(f"{PREFIX}leader-network")
    if not (of_cpus and of_links and is_testable(of_links)):
        return None
    cpus, links = of_cpus.get("evidence"), of_links.get("evidence")
    if not (cpus and links):
        return None
    series = (
        replace(cpus.series[0], name="CPU-bound (small requests)", is_secondary=True),
        replace(links.series[0], name="link-bound (large requests)"),
    )
    mark = replace(cpus.mark, label=f"paper: up to {CLAIMED_RATIO} times")
    return replace(cpus, series=series, mark=mark, kind="bars")


def why_not_testable(hardware: Hardware) -> dict[str, str]:
    """Return the claims that some hardware cannot test, by their ids without `PREFIX`."""
    reasons = {}
    hosts = hardware.hosts_max
    if hosts < CLAIMED_RATIO:
        reasons["spaxos-ratio"] = (
            f"Only {hosts} hosts fit on this hardware, which caps the speedup at {hosts} times."
        )
    if len(hardware.host_counts) < 2:
        reason = f"Only {hosts} hosts fit on this hardware, so the host count cannot be varied."
        reasons |= dict.fromkeys(("spaxos-grows", "jpaxos-replicas"), reason)
    if hosts < PREDICTED_HOSTS:
        reasons["model"] = (
            f"This check needs {PREDICTED_HOSTS} hosts, but only {hosts} fit on this hardware."
        )
    if hardware.has_quota:
        reason = (
            f"Absolute numbers depend on the CPU, and this hardware has {hardware.host_cores:g} "
            "cores per host."
        )
        reasons |= dict.fromkeys(("spaxos-peak", "jpaxos-saturates", "jpaxos-peak"), reason)
        reasons["latency"] = (
            "The hosts share cores, so they cannot process a request's messages in parallel, as "
            "separate machines would."
        )
    left_out = why_left_out(hardware)
    for claim_id, suite in (("latency", UNLOADED), ("leader-network", LINKS)):
        if suite in left_out:
            reasons[claim_id] = left_out[suite]
    return reasons


def _judge_ratio(points: Points) -> Finding:
    finding = judge_ratio(points, REPLICAS)
    most_hosts = points[REPLICAS]["replicas"].max()
    if most_hosts >= rules.CLAIMED_TO_GROW_UP_TO:
        return finding
    fewer = (
        f"The paper uses up to {rules.CLAIMED_TO_GROW_UP_TO} hosts, but only {most_hosts} fit on "
        "this hardware."
    )
    return finding._replace(caveat=joined(finding.caveat, fewer))


def _judge_by_hosts(rule: Callable[[Points, str], Finding], points: Points) -> Finding:
    if points[REPLICAS]["replicas"].nunique() < 2:
        raise NotMeasuredError("Only one host count was measured.")
    return rule(points, REPLICAS)


def _judge_leader_network(points: Points) -> Finding:
    finding = rules.judge_leader_network(points, LINKS)
    most_hosts = points[LINKS]["replicas"].max()
    if cause_of(fastest(measured(points, LINKS, "jpaxos", replicas=most_hosts))) is Cause.CPU:
        reason = joined(finding.reason, "One core cannot saturate these links.")
        return finding._replace(verdict="not testable", reason=reason)
    return finding


def _judge_rate(rule: Callable[[Points, str], Finding], points: Points) -> Finding:
    finding = rule(points, REPLICAS)
    return finding._replace(caveat=joined(finding.caveat, _OTHER_SYSTEM))


def _judge_model(points: Points) -> Finding:
    percents = prediction.error_percents(points)
    close_percent = 100 * CLOSE_SHARE
    side_by_side = zip(*map(possible_values, percents.values()), strict=True)
    worst_errors = [max(map(abs, errors)) for errors in side_by_side]
    hosts = PREDICTED_HOSTS
    evidence = Evidence(
        x_title="Hosts",
        y_title="Model error (%)",
        series=tuple(
            series_of(label, protocol, {hosts: percents[protocol]})
            for protocol, label in COMPARED.items()
        ),
        mark=Mark("expected", "y", -close_percent, close_percent),
        kind="bars",
    )
    by_protocol = [
        f"{spelled_out(percents[name], '{:+z.0f}%'.format)} for {label}"
        for name, label in COMPARED.items()
    ]
    return Finding(
        ours=", ".join(by_protocol),
        verdict=agreed(
            grade(reproduced=worst <= close_percent, trend=worst <= 2 * close_percent)
            for worst in worst_errors
        ),
        reason="One set of costs is fitted to both protocols' CPU time on 3 and 5 hosts. The "
        f"prediction is the resulting capacity of {hosts} hosts.",
        evidence=evidence,
    )


def _on_real_hosts(claim_id: str, judge: Callable[[Points], Finding], *suites: str) -> Claim:
    """Return a claim of `of_paper`, to be judged by other suites."""
    modelled = next(claim for claim in of_paper.CLAIMS if claim.claim_id == claim_id)
    return modelled._replace(
        claim_id=PREFIX + claim_id,
        suites=suites,
        judge=judge,
        group=REAL_HOSTS,
        caveat_suites=(),
        cost_figure=modelled.cost_figure and modelled.cost_figure._replace(suite=suites[0]),
    )


CLAIMS = (
    _on_real_hosts("spaxos-ratio", _judge_ratio, REPLICAS),
    _on_real_hosts("spaxos-grows", partial(_judge_by_hosts, rules.judge_growth), REPLICAS),
    _on_real_hosts("spaxos-peak", partial(_judge_rate, rules.judge_spaxos_peak), REPLICAS),
    _on_real_hosts("latency", partial(rules.judge_latency, suite=UNLOADED), UNLOADED),
    _on_real_hosts("leader-network", _judge_leader_network, LINKS),
    _on_real_hosts(
        "jpaxos-saturates",
        partial(rules.judge_saturation, suite=CLIENTS, suite_of_peaks=REPLICAS),
        CLIENTS,
        REPLICAS,
    ),
    _on_real_hosts(
        "jpaxos-replicas", partial(_judge_by_hosts, rules.judge_jpaxos_replicas), REPLICAS
    ),
    _on_real_hosts(
        "jpaxos-bottleneck", partial(rules.judge_jpaxos_bottleneck, suite=REPLICAS), REPLICAS
    ),
    _on_real_hosts("jpaxos-peak", partial(_judge_rate, rules.judge_jpaxos_peak), REPLICAS),
    _on_real_hosts("jpaxos-followers", partial(rules.judge_followers, suite=CLIENTS), CLIENTS),
    Claim(
        claim_id=f"{PREFIX}model",
        claim="Calibrated on 3 and 5 hosts, the model predicts peak throughput on 7",
        paper=f"within {CLOSE_SHARE:.0%}",
        suites=(REPLICAS,),
        judge=_judge_model,
        group=MODEL,
    ),
)
