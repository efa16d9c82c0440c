"""The rules for warnings about what real hosts ran on, and what they had to share."""

import pandas as pd

from actors.notation.formatting import listed
from actors.runtime.package_versions import MEASURED_PACKAGES
from actors.transport.transport import UNIX_BUFFER_BYTES
from experiments.analysis.real_hardware import has_clients_on_hosts
from experiments.analysis.warnings.rule import Rule
from experiments.metrics.bottlenecks.detection import LOST_QUOTA_SHARE_MAX, REAL_SATURATED_SHARE
from experiments.metrics.bottlenecks.evidence import CORE_WAIT_SHARE_MIN
from experiments.schema.bottleneck import LINKS, Cause
from experiments.schema.rows import are_external
from experiments.schema.validity import is_on_other_hardware

MIXED_HARDWARE = "other-hardware"
"""The name of the rule about the runs that `experiments.storage.other_hardware` sets aside."""

SPEED_GAP_SHARE_MAX = 0.15
"""How much the machine's speed may differ between the runs of two protocols that are compared."""

EXCESS_QUOTA_SHARE_MAX = 0.2
"""How far a host may exceed its soft quota before its throughput means another quota's."""


def _is_bound_by_shared_machine(runs: pd.DataFrame) -> pd.Series[bool]:
    is_saturated = runs["machine_share"] >= REAL_SATURATED_SHARE
    # A host that uses up its quota has got all that it was meant to have.
    lacks_cores = (runs["limited_by"] == Cause.CPU) & ~(runs["throttled_share"] > 0)
    is_bound = (runs["limited_by"] == Cause.MACHINE) | (is_saturated & lacks_cores)
    seem_apart = (runs["nodes"] > 1) | (runs["soft_quota_cores"] > 0)
    is_on_one_machine = seem_apart & (runs["machines"] == 1) & ~runs["is_modelled"]
    return is_bound & is_on_one_machine & ~_has_starved_host(runs)


def _has_starved_host(runs: pd.DataFrame) -> pd.Series[bool]:
    is_starved = runs["lost_quota_share"] > LOST_QUOTA_SHARE_MAX
    return is_starved & (runs["limited_by"] != Cause.OFFERED_RATE)


def _has_contended_core(runs: pd.DataFrame) -> pd.Series[bool]:
    has_own_machine = (runs["own_node"] > 0) & (runs["machines"] >= runs["nodes"])
    leaves_core_for_clients = runs["replicas"] * runs["cores_per_host"] < runs["cores"]
    # The actor beside an external system's server waits for that server.
    needs_core = ~(runs["models_cpu"] | are_external(runs))
    waits = runs["lost_core_share"] >= CORE_WAIT_SHARE_MIN
    return waits & needs_core & (has_own_machine | leaves_core_for_clients)


def _overflows_capped_buffer(runs: pd.DataFrame) -> pd.Series[bool]:
    overflows = runs["unix_buffer_bytes"] < runs["batch_bytes_mean"].clip(upper=UNIX_BUFFER_BYTES)
    return overflows & ~runs["models_cpu"] & ~runs["limited_by"].isin(LINKS)


ABOUT_HARDWARE = {
    MIXED_HARDWARE: Rule(
        condition="Unmodelled hosts had another link rate, core count, CPU quota or CPU model than "
        "in the runs that count.",
        finds=is_on_other_hardware,
        message="{runs} had {hardware_difference}, so {count:it is|they are} excluded from the "
        "results",
        manual_fix="To measure that hardware, run the sweep there into a new folder, with --out.",
        severity="error",
        scope="invalid runs",
    ),
    "clients-on-hosts": Rule(
        condition="Each unmodelled host had its own Ray node, but `clients_apart` is 0.",
        finds=has_clients_on_hosts,
        message="Clients shared a host's node, and so its link and cores. That may favour one "
        "protocol",
        manual_fix="Give the clients their own node, and rerun into a new result folder.",
        concerns=("throughput", "latency"),
    ),
    "mixed-versions": Rule(
        condition="The Ray nodes of a run had different versions of a package that affects speed: "
        f"{listed(MEASURED_PACKAGES, 'or')}.",
        finds=lambda runs: runs["version_mismatch"] != "",
        message="The nodes had different package versions: {version_mismatch}. Some nodes may be "
        "slower for that reason, which may favour one protocol",
        manual_fix="Install the same versions on all nodes, restart Ray, and rerun into a new "
        "result folder.",
        concerns=("throughput", "latency"),
    ),
    "saturated-machine": Rule(
        condition="Unmodelled hosts with separate Ray nodes or soft quotas shared one machine. "
        "`limited_by` is `machine`, or a CPU without a quota while the machine was saturated.",
        finds=_is_bound_by_shared_machine,
        message="All hosts shared one machine, whose cores were {machine_share:.0%} utilized, so "
        "the result reflects this machine rather than the hosts",
        manual_fix="Give the hosts smaller CPU quotas or slower links, or use more machines.",
        concerns=("throughput", "latency"),
    ),
    "starved-host": Rule(
        condition=f"Over {LOST_QUOTA_SHARE_MAX:.0%} of a host's soft quota expired while the host "
        "waited for a core, and the run did not sustain an offered rate.",
        finds=_has_starved_host,
        message="The machine could not give a host {lost_quota_share:.0%} of its soft quota, so "
        "the throughput is a lower bound",
        manual_fix="Close other programs and repeat the command, or lower the quota.",
        concerns=("throughput", "latency"),
    ),
    "exceeded-quota": Rule(
        condition=f"`excess_quota_share` is above {EXCESS_QUOTA_SHARE_MAX:.0%}.",
        finds=lambda runs: runs["excess_quota_share"] > EXCESS_QUOTA_SHARE_MAX,
        message="A host used at least {excess_quota_share:.0%} more CPU time than its soft quota, "
        "in threads that the quota cannot slow down, so its throughput may be too high",
        manual_fix="Make the service wait for its threads, and limit native libraries to one "
        "thread. Or use a test bed, whose cgroups limit all threads.",
        concerns=("throughput", "cpu"),
    ),
    "contended-core": Rule(
        condition=f"`lost_core_share` is at least {CORE_WAIT_SHARE_MIN:.0%}, although each host "
        "had its own machine, or the pinned hosts left a core for the clients. External systems "
        "and runs with a modelled CPU are exempt.",
        finds=_has_contended_core,
        message="A pinned host waited at least {lost_core_share:.0%} of the time while other "
        "processes used its core, which may have lowered throughput",
        manual_fix="Close other programs, or start Ray under taskset on cores that they do not "
        "use. Then rerun into a new result folder.",
        concerns=("throughput", "latency"),
    ),
    "small-socket-buffer": Rule(
        condition=f"`unix_buffer_bytes` is below both {UNIX_BUFFER_BYTES >> 20} MiB and the mean "
        "batch size. Runs with a modelled CPU or a link as their bottleneck are exempt.",
        finds=_overflows_capped_buffer,
        message="The kernel capped Unix socket buffers at {unix_buffer_bytes:,.0f} bytes, below "
        "the mean batch size of {batch_bytes_mean:,.0f} bytes. That costs CPU time, and on a "
        "cluster it slows only protocols with two processes per host, such as S-Paxos",
        manual_fix=f"Run sudo sysctl -w net.core.wmem_max={UNIX_BUFFER_BYTES} on each machine, "
        "and rerun into a new result folder.",
        concerns=("throughput", "cpu"),
    ),
    "sleeping-cores": Rule(
        condition="Hosts had a soft quota, but `cores_kept_awake` is 0: the system is not Linux, "
        "it is WSL2, Docker Desktop or OrbStack, or busy loops would have used up a cgroup quota "
        "or taken the cores of other Ray nodes on the same machine.",
        finds=lambda runs: runs["cores_kept_awake"] == 0,
        message="The cores could not be kept awake and equally fast. That slows a protocol with "
        "one busy host, so a speedup over it may be inflated",
        manual_fix="For publication, measure on native Linux, with one Ray node per machine and "
        "no container CPU limit.",
        concerns=("throughput",),
    ),
    "changing-speed": Rule(
        condition="Under the soft quota of 1.2, `speed_probe_ms` differs by over "
        f"{SPEED_GAP_SHARE_MAX:.0%} between the protocols in one repeat of a point.",
        finds=lambda runs: runs["speed_gap_share"] > SPEED_GAP_SHARE_MAX,
        message="The machine's speed changed by {speed_gap_share:.0%} between the protocols' "
        "runs, so their ratio may be off by that much",
        manual_fix="Measure the sweep anew. Its soft quota then makes up for the machine's speed.",
        concerns=("throughput",),
    ),
}
