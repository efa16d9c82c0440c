"""The rules for warnings about what real hosts ran on, and what they had to share."""

import pandas as pd

from experiments.analysis.real_hardware import has_clients_on_hosts
from experiments.analysis.warnings.rule import Rule
from experiments.metrics.bottlenecks.detection import REAL_SATURATED_SHARE
from experiments.schema.bottleneck import Cause
from experiments.schema.validity import is_on_other_hardware

MIXED_HARDWARE = "other-hardware"
"""The name of the rule about the runs that `experiments.storage.other_hardware` sets aside."""


def _is_bound_by_shared_machine(runs: pd.DataFrame) -> "pd.Series[bool]":
    is_saturated = runs["machine_share"] >= REAL_SATURATED_SHARE
    # A host that uses up its quota has got all that it was meant to have.
    lacks_cores = (runs["limited_by"] == Cause.CPU) & ~(runs["throttled_share"] > 0)
    is_bound = (runs["limited_by"] == Cause.MACHINE) | (is_saturated & lacks_cores)
    return is_bound & (runs["nodes"] > 1) & (runs["machines"] == 1) & ~runs["is_modelled"]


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
    "saturated-machine": Rule(
        condition="Unmodelled hosts on separate Ray nodes shared one machine, as on a test bed. "
        "`limited_by` is `machine`, or a CPU without a quota while the machine was saturated.",
        finds=_is_bound_by_shared_machine,
        message="All nodes shared one machine, whose cores were {machine_share:.0%} utilized, so "
        "the result reflects this machine rather than the hosts",
        manual_fix="Give the hosts smaller CPU quotas or slower links, or use more machines.",
        concerns=("throughput", "latency"),
    ),
}
