"""Measures how much CPU and bandwidth the hosts of a run used in its measurement window.

The input is the table `counters`, with periodic samples of each actor of a run. Its column `host`
is -1 for the processes of clients, and `leads` is positive while a replica leads.
"""

import math
from collections.abc import Iterator

import pandas as pd

from experiments.metrics.measurement_window import measured_window, sums_in_window
from experiments.metrics.window_latency import window_bins
from experiments.schema.measures import quotient
from experiments.schema.rows import RunOrPoint, runs_in

USAGE = ("cpu_cores", "network_mbit_s_out", "network_mbit_s_in")
"""Usage of a host in the window: busy cores, and Mbit/s to and from other hosts."""

CLIENTS = "clients"
"""In place of an actor's role, for the clients on a host's node."""

_TRAFFIC = USAGE[1:]


def usage_by_host(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return what each host of one run used in the window: host, leads (bool) and `USAGE`.

    At most one host leads: the one that led for the longest time. None does if the protocol has no
    leader, or several. `cpu_cores` is nan if no CPU was counted, as in virtual time without
    modelled CPU. A last column, `messages_per_s_out`, is nan for external systems.
    """
    samples = _without_deposed_leaders(counters[counters["host"] >= 0])
    usage = _usage(samples, warmup_s, duration_s)
    led = usage["leads"]
    longest_lead = 0.0 if _has_several_leaders(samples) else led.max()
    # Of several hosts that have led equally long, the first counts.
    is_leader = led.eq(longest_lead) & ~led.duplicated() & (longest_lead > 0)
    return usage.assign(leads=is_leader).reset_index(drop=True)


def usage_by_role(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return `usage_by_host`, except that the leader's row counts each host while it leads."""
    hosts = usage_by_host(counters, warmup_s, duration_s).set_index("host")
    return follow_leader(hosts, counters, warmup_s, duration_s).reset_index()


def split_by_actor_role(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return each host's `USAGE` in parts that add up to it, by `host` and its actors' `role`.

    An interface does not count by actor, so its traffic is split in proportion to their frames.
    """
    samples = counters[counters["host"] >= 0]
    codes, actors = pd.MultiIndex.from_frame(samples[["host", "role"]]).factorize()
    by_actor = _usage(samples.assign(host=codes, own_node=0.0), warmup_s, duration_s)
    parts = by_actor[list(USAGE)].set_axis(actors).rename_axis(["host", "role"])
    shares = parts / parts.groupby(level="host").transform("sum")
    is_replica = pd.Series(parts.index.get_level_values("role") == "replica", parts.index, float)
    shares = shares.fillna(dict.fromkeys(USAGE, is_replica))  # A host may have sent no frame.
    totals = _usage(samples, warmup_s, duration_s)[list(USAGE)]
    return shares.mul(totals, level="host").reset_index()


def split_with_clients(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return `split_by_actor_role` with traffic that adds up to links that clients share, too.

    The role `CLIENTS` gets what the host's frames leave of its interface. Frames can also exceed
    it, because those of local clients never cross the link.
    """
    parts = split_by_actor_role(counters, warmup_s, duration_s)
    samples = counters[counters["host"] >= 0]
    nodes = samples.reindex(columns=["host", "own_node", "has_clients", "interface_bytes_out"])
    with_links = nodes.dropna(subset="interface_bytes_out").query("own_node > 0")
    if with_links["host"].nunique() < 2 or not with_links["has_clients"].any():
        return parts
    links = _usage(samples.assign(has_clients=0.0), warmup_s, duration_s)[list(_TRAFFIC)]
    own = parts.groupby("host")[list(_TRAFFIC)].sum()
    share_on_link = (links / own).clip(upper=1.0).fillna(1.0)
    parts[list(_TRAFFIC)] *= share_on_link.loc[parts["host"]].to_numpy()
    rest = (links - own).clip(lower=0.0).rename_axis("host").reset_index()
    return pd.concat([parts, rest.assign(role=CLIENTS)], ignore_index=True)


def with_interface_traffic(counters: pd.DataFrame) -> pd.DataFrame:
    """Return samples whose `network_bytes_*` are its interface's, for each host that has its own.

    An interface also counts headers and acknowledgements, which take their share of a link. It
    includes all actors of its host, so only the one that has sampled it keeps any traffic.
    """
    if "interface_bytes_out" not in counters:
        return counters
    columns = ["own_node", "has_clients", "interface_bytes_out", "interface_bytes_in"]
    of_host = (
        counters.reindex(columns=columns).groupby(counters["host"].to_numpy()).transform("max")
    )
    is_alone = (of_host["own_node"] > 0) & ~(of_host["has_clients"] > 0)
    traffic = counters.reindex(columns=["network_bytes_out", "network_bytes_in"])
    for column in traffic.columns:
        of_interface = column.replace("network", "interface")
        is_counted = is_alone & (of_host[of_interface] > 0)
        traffic[column] = traffic[column].mask(is_counted, counters[of_interface].fillna(0.0))
    return counters.assign(**traffic)


def with_charged_cpu(counters: pd.DataFrame) -> pd.DataFrame:
    """Return samples whose `cpu_s` is what a soft quota charged, for each actor under one."""
    if "charged_s" not in counters:
        return counters
    return counters.assign(cpu_s=counters["charged_s"].fillna(counters["cpu_s"]))


def follow_leader(
    hosts: pd.DataFrame, counters: pd.DataFrame, warmup_s: float, duration_s: float
) -> pd.DataFrame:
    """Return `hosts` with every leader's load moved to the row that is marked `leads`.

    `hosts` is `usage_by_host`, indexed by host, in any unit per host, such as its own capacity.
    While another host leads, it swaps rows with the marked host, so column totals are unchanged.
    Samples do not show when in a bin the leader changed. The load of a bin with a leader change is
    therefore divided among the rows in the same proportions as the rest of the window.
    """
    if not hosts["leads"].any():
        return hosts
    marked = hosts.index[hosts["leads"]].item()
    samples = counters[counters["host"] >= 0]
    leaders = _leader_by_bin(samples)
    if leaders.eq(marked).all():
        return hosts
    host, leader = samples["host"].astype(int), samples["bin"].map(leaders)
    row = host.mask(host == marked, leader).mask(host == leader, marked)
    row = row.mask(samples["bin"].map(leaders.diff().abs() > 0), -1)
    codes, pairs = pd.MultiIndex.from_arrays([host, row]).factorize()
    load = hosts.drop(columns="leads")
    parts = _usage(samples.assign(host=codes), warmup_s, duration_s)[load.columns].set_axis(pairs)
    parts = parts.mul(load / parts.groupby(level=0).sum(), level=0)
    settled = parts.groupby(level=1).sum().reindex(hosts.index, fill_value=0.0)
    moved = (settled / settled.sum() * load.sum()).fillna(load)
    return hosts.assign(**{column: moved[column] for column in load.columns})


def lead_shares(counters: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.Series[float]:
    """Return the share of the window that each host led; all 0 without a single leader."""
    leads = usage_by_host(counters, warmup_s, duration_s).set_index("host")["leads"]
    if not leads.any():
        return leads.astype(float)
    leaders = _leader_by_bin(counters[counters["host"] >= 0])
    leaders = leaders.reindex(window_bins(warmup_s, duration_s), method="nearest")
    return leaders.value_counts(normalize=True).reindex(leads.index, fill_value=0.0)


def leader_samples(counters: pd.DataFrame) -> pd.DataFrame:
    """Return the samples of leading replicas, without those of a leader that has a successor."""
    leading = counters[counters["leads"] > 0]
    if "view" not in counters or _has_several_leaders(_without_deposed_leaders(counters)):
        return leading
    return leading[~_has_older_view(leading)]


def _leader_by_bin(samples: pd.DataFrame) -> pd.Series[int]:
    """Return the latest host to have led by the end of each bin, or else the first leader."""
    by_groups_led = leader_samples(samples).sort_values("leads", kind="stable")
    leaders = by_groups_led.groupby("bin")["host"].last()
    return leaders.reindex(sorted(samples["bin"].unique())).ffill().bfill().astype(int)


def _usage(samples: pd.DataFrame, warmup_s: float, duration_s: float) -> pd.DataFrame:
    """Return the columns of `usage_by_host`, indexed by host, with `leads` as a sample count."""
    modelled_column_of = {
        "cpu_s": "modelled_cpu_s",
        "network_bytes_out": "modelled_bytes_out",
        "network_bytes_in": "modelled_bytes_in",
    }
    sent_messages = [key for key in samples.columns if key.startswith("network_messages_out.")]
    columns = ["leads", *modelled_column_of, *modelled_column_of.values(), *sent_messages]
    samples = with_charged_cpu(with_interface_traffic(samples))
    sums = sums_in_window(samples, warmup_s, duration_s, by="host", columns=columns)
    # Where a resource is modelled, its real usage is unrelated to the hosts.
    cpu_s, bytes_out, bytes_in = (
        sums[modelled] if sums[modelled].any() else sums[real]
        for real, modelled in modelled_column_of.items()
    )
    return pd.DataFrame(
        {
            "host": sums.index.astype(int),
            "leads": sums["leads"],
            "cpu_cores": (cpu_s if cpu_s.any() else math.nan) / duration_s,
            "network_mbit_s_out": bytes_out * 8e-6 / duration_s,
            "network_mbit_s_in": bytes_in * 8e-6 / duration_s,
            "messages_per_s_out": sums[sent_messages].sum(axis=1, min_count=1) / duration_s,
        }
    )


def _without_deposed_leaders(samples: pd.DataFrame) -> pd.DataFrame:
    """Return host samples in which an external system has a leader only in its highest view.

    The Java systems never report that a host has stepped down. The samples of protocols, which
    alone have the gauge `recovering`, stay as they are: the views of groups cannot be compared.
    """
    if "view" not in samples or "recovering" in samples:
        return samples
    return samples.assign(leads=samples["leads"].mask(_has_older_view(samples), 0.0))


def _has_older_view(samples: pd.DataFrame) -> pd.Series[bool]:
    highest_view = samples.groupby("bin")["view"].max().cummax()
    return samples["view"] < samples["bin"].map(highest_view)


def _has_several_leaders(counters: pd.DataFrame) -> bool:
    """Return whether several hosts lead from the start of a run, at the same time.

    Later overlaps do not count, because a deposed leader may still report that it leads.
    """
    if "leads" not in counters:
        return False
    samples = counters[["bin", "host", "leads"]].dropna().sort_values("bin", kind="stable")
    first_samples = samples.drop_duplicates("host")  # A busy host may miss the first bin.
    first_leaders = first_samples.loc[first_samples["leads"] > 0, "host"]
    if len(first_leaders) < 2:
        return False
    leading = samples[samples["host"].isin(first_leaders) & (samples["leads"] > 0)]
    return bool(leading.groupby("bin")["host"].nunique().max() > 1)


def has_single_leader(run: RunOrPoint) -> bool:
    """Return whether one host led a run or a point. It is assumed if no host was measured."""
    has_leader = not math.isnan(run.get("network_mbit_s_out_leader_host", math.nan))
    has_others = not math.isnan(run.get("network_mbit_s_out_other_hosts", math.nan))
    return has_leader or not has_others


def actor_usage_by_run(
    runs: pd.DataFrame, counters: pd.DataFrame, *, with_clients: bool
) -> pd.DataFrame:
    """Return `split_by_actor_role` or `split_with_clients` of every run, with its run_id."""
    split = split_with_clients if with_clients else split_by_actor_role
    tables = [
        split(rows, *span).assign(run_id=run_id)
        for run_id, rows, *span in _counters_of_runs(runs, counters[counters["host"] >= 0])
    ]
    if not tables:
        return pd.DataFrame(columns=["host", "role", *USAGE, "run_id"])
    return pd.concat(tables, ignore_index=True)


def lead_shares_by_run(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the `lead_shares` of every run in `runs`: run_id, host and lead_share."""
    rows = [
        (run_id, host, share)
        for run_id, samples, *span in _counters_of_runs(runs, counters)
        for host, share in lead_shares(samples, *span).items()
    ]
    return pd.DataFrame(rows, columns=["run_id", "host", "lead_share"])


def host_us_per_message(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.Series[float]:
    """Return by run_id the CPU of all hosts divided by the messages that they sent and received.

    A message between two hosts counts at both. nan if there were none.
    """
    message_columns = counters.filter(regex=r"_messages_(in|out)\.").columns
    costs = {}
    for run_id, rows, *span in _counters_of_runs(runs, counters[counters["host"] >= 0]):
        sums = sums_in_window(rows, *span, by="run_id", columns=["cpu_s", *message_columns])
        totals = sums.iloc[0]
        costs[run_id] = quotient(1e6 * totals["cpu_s"], totals[message_columns].sum())
    return pd.Series(costs, dtype=float)


def _counters_of_runs(
    runs: pd.DataFrame, counters: pd.DataFrame
) -> Iterator[tuple[str, pd.DataFrame, float, float]]:
    """Yield the run_id, the counters, warmup_s and duration_s of each run that has counters."""
    by_run = dict(list(counters.groupby("run_id")))
    for run in runs_in(runs):
        if run["run_id"] in by_run:
            yield run["run_id"], by_run[run["run_id"]], *measured_window(run)
