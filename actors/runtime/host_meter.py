"""Measures what the Ray node of an actor has and uses: its cores, its CPU quota and its link.

A `HostMeter` adds gauges and counts to the samples of one actor. Protocol hosts, external system
hosts and client nodes all use the same meter. It describes the whole node, so the numbers of two
actors on one node must never be added. Only a soft quota belongs to one host rather than the node.
"""

import math
import os
import time
import zlib

import psutil

from actors.operating_system import (
    CoreWait,
    InterfaceBytes,
    MachineTimes,
    allowed_cores,
    bytes_waiting_for_network,
    cpu_model,
    is_virtual_interface,
    machine_id,
    shaped_rate_mbit_s,
)
from actors.runtime.cores import QuotaUsage, cpu_quota
from actors.runtime.machine import declared_link_mbit_s, number_of_variable
from actors.runtime.metrics import BIN_S
from actors.runtime.slow_counter import SmoothedCounter
from actors.runtime.soft_quota import SoftQuota

CORES_VARIABLE = "PAXOSCOPE_HOST_CORES"
"""The CPU quota of a Ray node that cannot see its control group."""

QUEUE_BYTES_MIN = 4096
"""A node that has sent less since its last sample has no send queues that are worth reading."""

QUEUE_CPU_SHARE_MAX = 0.01
"""The share of a core, or of an exhausted quota, that reading the send queues may take."""

EMPTY_READINGS_MAX = 3
QUEUE_PAUSE_S = 0.5
"""The time between readings once `EMPTY_READINGS_MAX` in a row have found the send queues empty."""


def host_cores() -> float:
    """Return how many cores a process that this thread starts may use."""
    declared = number_of_variable(CORES_VARIABLE, os.getenv(CORES_VARIABLE) or "0")
    quota = declared or cpu_quota().cores
    return float(min(len(allowed_cores()), quota))


class Interface:
    """The traffic of the network interface that has an IP address.

    A large packet that the network card splits (segmentation offload) counts with only one header.
    """

    def __init__(self, ip: str) -> None:
        self._name = _interface_with(ip)
        self._bytes = InterfaceBytes(self._name)
        self._before = self._totals()

    def rate_mbit_s(self) -> float:
        """Return the rate of the link in each direction, or nan if it has none that is known."""
        rate_mbit_s = declared_link_mbit_s()
        # A virtual interface reports 10,000 Mbit/s, whatever is behind it.
        if rate_mbit_s is None and not is_virtual_interface(self._name):
            rate_mbit_s = float(getattr(psutil.net_if_stats().get(self._name), "speed", 0))
        return min(rate_mbit_s, shaped_rate_mbit_s(self._name)) if rate_mbit_s else math.nan

    def counts(self) -> dict[str, float]:
        """Return the bytes in each direction since this was created."""
        return {name: total - self._before[name] for name, total in self._totals().items()}

    def _totals(self) -> dict[str, float]:
        if (traffic := self._bytes.sent_and_received()) is None:
            return {}
        sent, received = traffic
        return {"network_bytes_out": sent, "network_bytes_in": received}


class SmoothedTraffic:
    """The traffic of an interface in each sample, even if its counters are rarely refreshed."""

    def __init__(self, interface: Interface) -> None:
        self._interface = interface
        self._counters: dict[str, SmoothedCounter] = {}

    def counts(self) -> dict[str, float]:
        """Return `Interface.counts`, which never decrease. Call this first when the load begins."""
        readings, now_s = self._interface.counts(), time.monotonic()
        for name in readings.keys() - self._counters.keys():
            self._counters[name] = SmoothedCounter(readings[name], now_s)
        return {
            name: counter.total(readings.get(name, 0.0), now_s)
            for name, counter in self._counters.items()
        }


class HostMeter:
    """The resources of the node at `ip`, from when this is created.

    `is_alone` says that no other host is at that address, and `has_clients` that clients share it
    with a host. The real link of a host that `is_modelled` is not sampled. A `soft_quota` is
    reported in place of a larger cgroup quota. Without `measures_machine`, the machine's load is
    left out, which is right if busy loops fill its idle time.

    Create a meter in the thread that does the work, once it is pinned. Each run needs a new one.
    """

    def __init__(
        self,
        ip: str,
        *,
        is_alone: bool,
        has_clients: bool = False,
        is_modelled: bool = False,
        soft_quota: SoftQuota | None = None,
        measures_machine: bool = True,
    ) -> None:
        interface = None if ip.startswith("127.") or ip == "::1" else Interface(ip)
        link = interface if is_alone else None
        traffic = SmoothedTraffic(interface) if interface else None
        self.own_traffic = traffic if is_alone and not has_clients else None
        """The interface's traffic, unless it is loopback, or other hosts or clients share it."""
        self._ip = ip
        self._traffic = None if is_modelled else traffic
        self._sent_bytes = 0.0
        self._machine = MachineTimes() if measures_machine else None
        self._core_wait = CoreWait()
        is_soft = soft_quota is not None and soft_quota.cores <= host_cores()
        self._quota = soft_quota if soft_quota and is_soft else QuotaUsage()
        self._link = link
        self._has_clients = has_clients
        self.read_limits()
        self._at_start = self._read_totals()
        self._totals = self._at_start
        self._queues_due_at_s = time.monotonic()
        self._shows_queues = bool(self._traffic and bytes_waiting_for_network(ip))
        self._waiting_bytes = (0, 0)
        self._empty_readings = 0

    def read_limits(self) -> None:
        """Read the cores and the rate of the link, which later samples report."""
        self._limits = {
            "host_cores": host_cores(),
            "link_mbit_s": self._link.rate_mbit_s() if self._link else math.nan,
            "host_cpu_id": _gauge_of(cpu_model()),
            "own_node": float(self._link is not None),
            "has_clients": float(self._has_clients),
        }
        if isinstance(self._quota, SoftQuota):
            cores = self._quota.cores
            self._limits |= {"host_cores": cores, "quota_cores": cores, "soft_quota": 1.0}
        elif math.isfinite(self._quota.cores):
            quota = cpu_quota()
            self._limits["quota_cores"] = quota.cores
            self._limits["quota_group"] = _gauge_of(f"{machine_id()} {quota.group}")

    def sample(self) -> tuple[dict[str, float], dict[str, float]]:
        """Return the gauges, and the counts since the start, which never decrease."""
        before, totals = self._totals, self._read_totals()
        # Linux may take back idle time.
        self._totals = {name: max(total, totals.get(name, 0.0)) for name, total in before.items()}
        counts = {name: total - self._at_start[name] for name, total in self._totals.items()}
        if self._traffic is None:
            return self._limits, counts
        growth = {name: total - before[name] for name, total in self._totals.items()}
        if traffic := self._traffic.counts():
            sent_before, self._sent_bytes = self._sent_bytes, traffic["network_bytes_out"]
            growth["interface_bytes_out"] = self._sent_bytes - sent_before
            counts["interface_bytes_out"] = self._sent_bytes
            counts["interface_bytes_in"] = traffic["network_bytes_in"]
        queued, delayed = self._read_queues(growth) if self._shows_queues else (math.nan, math.nan)
        return {**self._limits, "send_queue_bytes": queued, "delayed_bytes": delayed}, counts

    def _read_totals(self) -> dict[str, float]:
        totals = {**self._quota.totals(), "core_wait_s": self._core_wait.total_s()}
        if self._machine is not None:
            totals["machine_busy_s"], totals["machine_idle_s"] = self._machine.busy_and_idle_s()
        return totals

    def _read_queues(self, growth: dict[str, float]) -> tuple[float, float]:
        """Return the queued and the delayed bytes at the latest reading.

        `growth` has the counts since the last sample. Reading the queues takes far longer than the
        rest of a sample, so an idle node skips it. A node that lacks CPU and not bandwidth reads
        them rarely, to preserve its throughput.
        """
        if growth.get("interface_bytes_out", 0.0) < QUEUE_BYTES_MIN:
            return 0, 0
        if (now_s := time.monotonic()) >= self._queues_due_at_s:
            began_s = time.thread_time()
            self._waiting_bytes = bytes_waiting_for_network(self._ip) or (0, 0)
            cost_s = time.thread_time() - began_s
            is_empty = not any(self._waiting_bytes)
            self._empty_readings = self._empty_readings + 1 if is_empty else 0
            lacks_only_cpu = growth.get("quota_exhausted_s", 0.0) > BIN_S / 2 and is_empty
            cores = min(1.0, self._quota.cores) if lacks_only_cpu else 1.0
            pause_s = QUEUE_PAUSE_S if self._empty_readings >= EMPTY_READINGS_MAX else 0.0
            self._queues_due_at_s = now_s + max(pause_s, cost_s / (QUEUE_CPU_SHARE_MAX * cores))
        return self._waiting_bytes


def _gauge_of(text: str) -> float:
    """Return a number that identifies a text, and is exact in any float."""
    return zlib.crc32(text.encode()) >> 8


def _interface_with(ip: str) -> str:
    """Return the name of the network interface with an IP address, or "" if there is none."""
    for name, addresses in psutil.net_if_addrs().items():
        if any(entry.address == ip for entry in addresses):
            return str(name)
    return ""
