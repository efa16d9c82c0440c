"""The real hardware behind runs on Ray. A suite does not record it, so a rerun's may differ."""

import math
from typing import Literal, NamedTuple, Self

import pandas as pd

from experiments.analysis.real_cores import has_soft_quota
from experiments.schema.validity import is_valid


class RealHardware(NamedTuple):
    """Where hosts run. A number is 0 if that resource is unlimited or unknown."""

    kind: Literal["machine", "test bed", "cluster"]
    cpu_model: str = ""
    link_mbit_s: float = 0.0
    quota_cores: float = 0.0
    machines: int = 0

    @classmethod
    def of(cls, runs: pd.DataFrame) -> Self | None:
        """Return the hardware of the valid runs, or None if all were simulated."""
        real = runs[is_valid(runs) & (runs["backend"] != "simulation")]
        if real.empty:
            return None
        of_quota = ["host_cores", "ray_cores"]
        limits = real.reindex(columns=["machines", "nodes", "own_node", "link_mbit_s", *of_quota])
        limits.loc[has_soft_quota(real), of_quota] = math.nan  # It is a setting, not hardware.
        # A run records its weakest host, so the maximum ignores the runs with slow hosts.
        most = limits.max()
        cpu_model = str(real["cpu_model"].iloc[-1])
        link_mbit_s = float(most["link_mbit_s"]) if most["link_mbit_s"] > 0 else 0.0
        quota_cores = 0.0 if math.isnan(most["ray_cores"]) else float(most["host_cores"])
        if most["machines"] > 1:
            return cls("cluster", cpu_model, link_mbit_s, quota_cores, int(most["machines"]))
        if math.isnan(most["machines"]) and most["nodes"] > 1:  # Older runs count only nodes.
            return cls("cluster", cpu_model, link_mbit_s, quota_cores)
        if most["own_node"] > 0 or link_mbit_s:
            return cls("test bed", cpu_model, link_mbit_s, quota_cores)
        return cls("machine", cpu_model)

    @property
    def text(self) -> str:
        """All but the CPU model, as in "a test bed with 10 Mbit/s links"."""
        place = "one machine" if self.kind == "machine" else f"a {self.kind}"
        if self.machines:
            place += f" of {self.machines} machines"
        limits = [f"{self.link_mbit_s:,g} Mbit/s links"] if self.link_mbit_s else []
        if self.quota_cores:
            limits.append(f"a {self.quota_cores:g}-core quota per host")
        return f"{place} with {' and '.join(limits)}" if limits else place


def has_clients_on_hosts(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether the hosts of each run had a node each, but not apart from the clients."""
    return (runs["clients_apart"] == 0) & (runs["nodes"] > 1) & (runs["nodes"] >= runs["replicas"])
