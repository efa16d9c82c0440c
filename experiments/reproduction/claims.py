"""The scorecard: compare the claims of papers, and of their critics, with measurements.

docs/internals/claims.md names the sources. The paper's numbers per figure are not
available, and the workload of 20-byte requests is our choice. A claim is judged only if its suite
has been run, and only if no point that it needs is missing.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Literal, NamedTuple

import pandas as pd

from experiments.checking import message_counts
from experiments.results import statistics

CLAIMED_TO_GROW_UP_TO = 11
"""Replicas up to which the paper claims that the throughput of S-Paxos grows."""

Verdict = Literal["reproduced", "trend", "not reproduced", "fitted", "not measured"]
"""Fitted: the model was made to have this result, so it is no evidence."""

Points = Mapping[str, pd.DataFrame]
"""The result of `points_of` for each suite that was run, by its name."""


class Finding(NamedTuple):
    """Our result for a claim, and the verdict."""

    ours: str
    verdict: Verdict
    reason: str


class Claim(NamedTuple):
    """A claim and how it is judged."""

    claim_id: str
    claim: str
    paper: str
    """The claimed number, or the critics' words."""
    suites: tuple[str, ...]
    judge: Callable[[Points], Finding]
    filter: Mapping[str, object]
    """The settings of the points that it is judged by; empty for all points of its suites."""
    columns: tuple[str, ...]
    """The columns of the table of runs that it is judged by."""
    figure: str
    """The id of the figure that shows it best; empty for a count of messages, which needs none."""

    def chosen(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return the points, or the runs, of its suites that it is judged by."""
        return _select(table, self.filter)


CLAIMS: list[Claim] = []
"""All claims, in the order of the scorecard. `_claim` adds them."""


def points_of(runs: pd.DataFrame) -> pd.DataFrame:
    """Return `statistics.aggregate_repeats`, with nan for points without a valid run."""
    every = runs[[*statistics.POINT]].drop_duplicates()
    return every.merge(statistics.aggregate_repeats(runs), how="left", on=[*statistics.POINT])


def scorecard(points: Points) -> list[dict[str, str]]:
    """Judge every claim whose suites are among `points`.

    Return a row for each: `id`, `claim`, `paper`, and the fields of its `Finding`.
    """
    scores = []
    for claim in CLAIMS:
        if points.keys() >= set(claim.suites):
            try:
                finding = claim.judge({key: claim.chosen(table) for key, table in points.items()})
            except _NotMeasuredError as error:
                finding = Finding("nothing", "not measured", str(error))
            facts = {"id": claim.claim_id, "claim": claim.claim, "paper": claim.paper}
            scores.append(facts | finding._asdict())
    return scores


class _NotMeasuredError(Exception):
    """There is no measurement to judge a claim by; the message names the one that is missing."""


def _claim(
    paper: str,
    suite: str = "",
    figure: str = "",
    *,
    columns: tuple[str, ...] = ("throughput_rps",),
    **settings: object,
) -> Callable[[Callable[[Points], Finding]], Callable[[Points], Finding]]:
    """Add the claim that the decorated function judges: its docstring, with its name as the id."""

    def add(judge: Callable[[Points], Finding]) -> Callable[[Points], Finding]:
        claim_id = judge.__name__.strip("_").replace("_", "-")
        claim, suites = (judge.__doc__ or "").removesuffix("."), (suite,) if suite else ()
        CLAIMS.append(Claim(claim_id, claim, paper, suites, judge, settings, columns, figure))
        return judge

    return add


# --- Reading points -----------------------------------------------------------------------------


def _select(table: pd.DataFrame, settings: Mapping[str, object]) -> pd.DataFrame:
    for key, value in settings.items():
        table = table[table[key] == value]
    return table


def _of(points: Points, suite: str, protocol: str, **settings: object) -> pd.DataFrame:
    """Return the points with these settings; raises _NotMeasuredError if some are missing."""
    rows = _select(points[suite], {"protocol": protocol, **settings})
    if rows.empty or rows["throughput_rps"].isna().any():
        which = "".join(f", {key} = {value}" for key, value in settings.items())
        raise _NotMeasuredError(f"Runs of {protocol}{which} in {suite} failed or are missing.")
    return rows


def _by(
    points: Points, key: str, suite: str, protocol: str, **settings: object
) -> "pd.Series[float]":
    """Return the highest throughput for each value of a setting, in order of it."""
    return _of(points, suite, protocol, **settings).groupby(key)["throughput_rps"].max()


def _ratios(
    points: Points, key: str, suite: str, protocol: str = "spaxos", **settings: object
) -> "pd.Series[float]":
    """Return the throughput of a protocol relative to JPaxos, for each value of a setting."""
    jpaxos = _by(points, key, suite, "jpaxos", **settings)
    return _by(points, key, suite, protocol, **settings) / jpaxos


def _kreq(rate: float) -> str:
    return f"{rate / 1e3:,.1f} kreq/s"


def _join(values: "pd.Index[int] | tuple[int, ...]") -> str:
    return ", ".join(map(str, values))


def _grade(*, reproduced: bool, trend: bool) -> Verdict:
    return "reproduced" if reproduced else "trend" if trend else "not reproduced"


# --- The paper's claims -------------------------------------------------------------------------


@_claim("70 kreq/s", "srds12_clients", "throughput_by_clients", protocol="jpaxos")
def _jpaxos_peak(points: Points) -> Finding:
    """JPaxos is limited by its leader's CPU."""
    peak = _of(points, "srds12_clients", "jpaxos")["throughput_rps"].max()
    is_near = abs(peak - 70e3) <= 0.1 * 70e3
    reason = "The model was fitted to this number, so it is no evidence."
    return Finding(_kreq(peak), "fitted" if is_near else "not reproduced", reason)


@_claim("1,000 clients", "srds12_clients", "latency_by_throughput", protocol="jpaxos")
def _jpaxos_saturates(points: Points) -> Finding:
    """JPaxos saturates at about 1,000 clients."""
    shares = _by(points, "clients", "srds12_clients", "jpaxos")
    shares /= shares.max()
    clients, last = shares.index[shares >= 0.95][0], shares.iloc[-1]
    verdict = _grade(reproduced=500 <= clients <= 2000 and last > 0.9, trend=100 <= clients <= 4000)
    reason = f"It reaches 95% of its peak there, and {last:.0%} with {shares.index[-1]:,} clients."
    return Finding(f"{clients:,} clients", verdict, reason)


@_claim(
    "lightly",
    "srds12_clients",
    "usage_of_hosts",
    columns=("throughput_rps", "cpu_cores_leader_host", "cpu_cores_other_hosts"),
    protocol="jpaxos",
)
def _jpaxos_followers(points: Points) -> Finding:
    """Followers of JPaxos are only lightly loaded."""
    busiest = _of(points, "srds12_clients", "jpaxos").sort_values("throughput_rps").iloc[-1]
    share = busiest["cpu_cores_other_hosts"] / busiest["cpu_cores_leader_host"]
    verdict = _grade(reproduced=share <= 0.25, trend=share <= 0.5)
    reason = "A follower only votes and executes requests."
    return Finding(f"{share:.0%} of the leader's CPU", verdict, reason)


@_claim("slightly lower", "srds12_replicas", "throughput_by_replicas", protocol="jpaxos")
def _jpaxos_replicas(points: Points) -> Finding:
    """More replicas lower the throughput of JPaxos slightly."""
    rates = _by(points, "replicas", "srds12_replicas", "jpaxos")
    ratio = rates.iloc[-1] / rates.iloc[0]
    verdict = _grade(reproduced=0.8 <= ratio < 0.995, trend=0.7 <= ratio <= 1.01)
    ours = f"{ratio - 1:+.1%} from n = {rates.index[0]} to n = {rates.index[-1]}"
    reason = "The leader sends each proposal to more followers, but batching amortizes that cost."
    return Finding(ours, verdict, reason)


@_claim("500 kreq/s", "srds12_replicas", "calibration", protocol="spaxos")
def _spaxos_peak(points: Points) -> Finding:
    """S-Paxos reaches up to 500 kreq/s."""
    peak = _of(points, "srds12_replicas", "spaxos")["throughput_rps"].max()
    verdict = _grade(reproduced=peak >= 450e3, trend=peak >= 200e3)
    reason = "This prediction depends on the share of a request's CPU time that execution takes."
    with suppress(KeyError, _NotMeasuredError):  # It is not needed.
        rates = _by(points, "case", "srds12_split", "spaxos")
        reason += f" Shares of 40% to 0% give {_kreq(rates.min())} to {_kreq(rates.max())}."
    return Finding(_kreq(peak), verdict, reason)


@_claim("5 times", "srds12_replicas", "throughput_by_replicas")
def _spaxos_ratio(points: Points) -> Finding:
    """S-Paxos reaches up to 5 times the throughput of JPaxos."""
    ratios = _ratios(points, "replicas", "srds12_replicas").loc[:CLAIMED_TO_GROW_UP_TO]
    ratio = ratios.max()
    verdict = _grade(reproduced=ratio >= 4.75, trend=ratio >= 2)
    reason = f"The model predicts this ratio for n = {ratios.idxmax()}."
    with suppress(KeyError, _NotMeasuredError):  # It is not needed.
        most = points["srds12_split"]["replicas"].max()
        by_case = _ratios(points, "case", "srds12_split", replicas=most)
        span = f"{by_case.min():.1f} to {by_case.max():.1f}"
        reason += f" It is {span} if execution takes 40% to 0% of a request's CPU time."
    return Finding(f"{ratio:.1f} times", verdict, reason)


@_claim("up to n = 7 to 11", "srds12_replicas", "throughput_by_replicas", protocol="spaxos")
def _spaxos_grows(points: Points) -> Finding:
    """S-Paxos gains throughput with more replicas."""
    rates = _by(points, "replicas", "srds12_replicas", "spaxos")
    claimed = rates.loc[:CLAIMED_TO_GROW_UP_TO]
    growth = claimed.iloc[-1] / claimed.iloc[0]
    verdict = _grade(
        reproduced=claimed.is_monotonic_increasing and growth >= 1.5, trend=growth >= 1.1
    )
    ours = ", ".join(f"{rate / 1e3:,.0f}" for rate in rates)
    reason = "The hosts share the clients, but each one acknowledges and executes all requests."
    return Finding(f"{ours} kreq/s with n = {_join(rates.index)}", verdict, reason)


@_claim("+33%", "srds12_unloaded", "latency_without_load", columns=("latency_ms_mean",))
def _latency(points: Points) -> Finding:
    """S-Paxos adds only about one third to the latency of JPaxos."""
    # The better of both settings of `accept_to` counts.
    jpaxos, spaxos = (
        _of(points, "srds12_unloaded", protocol).groupby("replicas")["latency_ms_mean"].min()
        for protocol in ("jpaxos", "spaxos")
    )
    growth = spaxos / jpaxos - 1
    verdict = _grade(
        reproduced=bool(growth.between(0.2, 0.45).all()),
        trend=bool(growth.between(0, 0.8, inclusive="right").all()),
    )
    ours = ", ".join(f"{each:+.0%}" for each in growth)
    reason = (
        "This is the mean over one client at each host. A batch must be stable before it is "
        "ordered, which is fastest if the leader is among the first replicas that store it."
    )
    return Finding(f"{ours} with n = {_join(growth.index)}", verdict, reason)


@_claim("limited by CPU or network", "ethernet_100mbit", "throughput_by_request_size")
def _leader_network(points: Points) -> Finding:
    """S-Paxos also offloads a leader whose network is the bottleneck."""
    ratios, missing = {}, []
    for backend in ("ray", "simulation"):
        try:
            ratios[backend] = _network_ratio(points, backend, 3)
        except _NotMeasuredError as error:
            missing.append(str(error))
    if not ratios:
        raise _NotMeasuredError(" ".join(missing))
    backend, ratio = next(iter(ratios.items()))
    verdict = _grade(reproduced=ratio >= 2, trend=ratio >= 1.3)
    where = {"ray": "on Ray", "simulation": "in virtual time"}
    measured = " and ".join(f"{found:.1f} {where[each]}" for each, found in ratios.items())
    reason = f"The ratio of throughputs is {measured}."
    with suppress(_NotMeasuredError):  # --quick leaves it out.
        reason += f" With n = 5, it is {_network_ratio(points, backend, 5):.1f}."
    return Finding(f"{ratio:.1f} times at n = 3, 100 Mbit/s", verdict, reason)


def _network_ratio(points: Points, backend: str, replicas: int) -> float:
    ratios = _ratios(points, "replicas", "ethernet_100mbit", backend=backend, replicas=replicas)
    return ratios.item()


# --- Whether the model is right -----------------------------------------------------------------


@_claim("90% to 100%", "ethernet_100mbit", "capacity_and_throughput", backend="simulation")
def _model_simulation(points: Points) -> Finding:
    """Model: in virtual time, throughput is within 10% of the computed capacity."""
    return _reaches_limit(_of_both(points, "simulation"))


@_claim("90% to 100%", "ethernet_100mbit", "capacity_and_throughput")
def _model_ray(points: Points) -> Finding:
    """Model: on Ray, throughput is within 10% of that capacity and 15% of virtual time."""
    live = _of_both(points, "ray")
    found = _reaches_limit(live)
    try:
        simulated = _of_both(points, "simulation")
    except _NotMeasuredError as error:
        return found._replace(reason=f"{found.reason} {error}")
    apart = (live["throughput_rps"] / simulated["throughput_rps"] - 1).abs().max()
    verdict = found.verdict if apart <= 0.15 else "not reproduced"
    reason = f"{found.reason} Ray and virtual time differ by at most {apart:.0%}."
    return Finding(found.ours, verdict, reason)


def _of_both(points: Points, backend: str) -> pd.DataFrame:
    """Return the points of both systems at 100 Mbit/s, by name."""
    rows = pd.concat(
        _of(points, "ethernet_100mbit", protocol, backend=backend)
        for protocol in ("jpaxos", "spaxos")
    )
    return rows.set_index(rows["protocol"] + " with n = " + rows["replicas"].astype(str))


def _reaches_limit(rows: pd.DataFrame) -> Finding:
    """Judge by the worst point of both systems."""
    shares = rows["throughput_rps"] / rows["capacity_rps"]
    least, most = shares.min(), shares.max()
    verdict = _grade(reproduced=least >= 0.9 and most <= 1.02, trend=least >= 0.8)
    reason = f"At 100 Mbit/s, {shares.idxmin()} is furthest from its capacity."
    return Finding(f"{least:.0%} to {most:.0%}", verdict, reason)


# --- The critics' claims ------------------------------------------------------------------------


@_claim("different rates", "srds12_clients", "throughput_by_clients", clients=1000)
def _different_workloads(points: Points) -> Finding:
    """Critics: equal numbers of clients are different workloads."""
    jpaxos, spaxos = (
        _of(points, "srds12_clients", protocol, clients=1000)["throughput_rps"].max()
        for protocol in ("jpaxos", "spaxos")
    )
    verdict = _grade(reproduced=spaxos >= 1.5 * jpaxos, trend=spaxos >= 1.1 * jpaxos)
    ours = f"{_kreq(jpaxos)} and {_kreq(spaxos)}, from 1,000 clients each"
    return Finding(ours, verdict, "Closed-loop clients offer more load to a faster system.")


@_claim(
    "exactly",
    "srds12_clients",
    "latency_by_throughput",
    columns=("throughput_rps", "latency_ms_mean"),
)
def _littles_law(points: Points) -> Finding:
    """Little's law holds: throughput times mean latency is the number of clients."""
    table = pd.concat(_of(points, "srds12_clients", each) for each in ("jpaxos", "spaxos"))
    in_system = table["throughput_rps"] * table["latency_ms_mean"] * 1e-3
    worst = (in_system / table["clients"] - 1).abs().max()
    verdict = _grade(reproduced=worst <= 0.02, trend=worst <= 0.05)
    reason = f"This is the largest deviation among {len(table)} points of both protocols."
    return Finding(f"within {worst:.1%}", verdict, reason)


@_claim("substantially more")
def _network_load(_: Points) -> Finding:
    """Critics: S-Paxos puts more load on the network."""
    multipaxos, spaxos = (
        message_counts.count(protocol, "all", 3).network_messages
        for protocol in ("multipaxos", "spaxos")
    )
    verdict = _grade(reproduced=spaxos >= 1.5 * multipaxos, trend=spaxos > multipaxos)
    ours = f"{spaxos} messages per request, Multi-Paxos {multipaxos} (n = 3)"
    reason = "This is without batching. With full batches, the bytes per request are nearly equal."
    return Finding(ours, verdict, reason)


@_claim("exactly")
def _formulas(_: Points) -> Finding:
    """Critics: messages per request follow four formulas."""
    sizes = message_counts.REPLICAS
    rows = message_counts.count_all(("multipaxos", "spaxos"), sizes)
    exact = sum(row.messages == row.formula for row in rows)
    verdict = _grade(reproduced=exact == len(rows), trend=False)
    reason = f"Messages were counted for n = {_join(sizes)} and both values of accept_to."
    return Finding(f"{exact} of {len(rows)} counts", verdict, reason)


# --- Claims of related protocols ----------------------------------------------------------------


@_claim("over 3 times", "family", "landscape")
def _pigpaxos_ratio(points: Points) -> Finding:
    """With many nodes, PigPaxos reaches over 3 times the throughput of Paxos."""
    return _against_jpaxos(points, "pigpaxos", claimed=3)


@_claim("6 times", "family", "landscape")
def _compartmentalized_ratio(points: Points) -> Finding:
    """Compartmentalized MultiPaxos reaches 6 times the throughput of MultiPaxos."""
    found = _against_jpaxos(points, "compartmentalized", claimed=6)
    return found._replace(reason=f"{found.reason} The paper adds machines instead.")


def _against_jpaxos(points: Points, protocol: str, claimed: float) -> Finding:
    """Compare with JPaxos on the most hosts, for each size of requests."""
    hosts = int(points["family"]["replicas"].max())
    ratios = _ratios(points, "request_bytes", "family", protocol, replicas=hosts)
    verdict = _grade(reproduced=ratios.max() >= claimed, trend=ratios.max() > 1.1)
    ours = ", ".join(f"{ratio:.1f}" for ratio in ratios)
    reason = f"The ratios are for requests of {_join(ratios.index)} bytes, on {hosts} equal hosts."
    return Finding(f"{ours} times", verdict, reason)


@_claim("n instead of n^2", "family")
def _mandator_messages(_: Points) -> Finding:
    """Mandator sends O(n) messages per batch instead of O(n^2)."""
    few, many = 5, 25
    grown = {
        protocol: message_counts.count(protocol, "leader", many).network_messages
        / message_counts.count(protocol, "leader", few).network_messages
        for protocol in ("mandator", "spaxos")
    }
    verdict = _grade(reproduced=grown["mandator"] <= many / few * 1.2, trend=False)
    ours = f"{grown['mandator']:.1f} times, S-Paxos {grown['spaxos']:.0f} times"
    reason = f"The messages per request grow by these factors from n = {few} to n = {many}."
    return Finding(ours, verdict, reason)
