"""Models the network interface and the cores of a host, by reserving time on them.

Work is done in the order in which it is reserved (FIFO), at the speed of the host:

- What a host sends first takes CPU, then passes the interface, byte by byte.
- What it receives passes the interface, then takes CPU. Bytes pass the interfaces of the sender and
  of the receiver at the same time, as packets do, so an idle path costs one transmission, not two.
- Work goes to the core that is free first. A thread with a backlog stays on one core.
- *Urgent* messages, the heartbeats, go before all others, after the packet that is in transit.

A reservation begins when the resource is free, however late it is made. So late timers do not
reduce throughput. All actors of a host share one budget.
"""

from pathlib import Path

from actors.protocols.config import HostLimits
from actors.runtime.shared_numbers import SharedNumbers

PACKET_BYTES = 1500
"""What passes an interface at once."""

CHUNK_BYTES = 8192
"""Messages of hosts are sent and received in chunks of this size, unless a single one is larger."""

# The budget is an array of times at which resources are free again. These are its indexes.
# Only `_FAIR_SHARE` is not a time.
_EGRESS, _INGRESS, _URGENT_EGRESS, _URGENT_INGRESS, _FAIR_SHARE, _FIRST_CORE = range(6)
_URGENT_OFFSET = _URGENT_EGRESS - _EGRESS
"""Added to the index of a direction, this gives the index of its urgent messages."""


class HostResources:
    """The budget of a host. The actors of a host share it by mapping the same file.

    All times are in seconds. Raise OSError if there is no space for the file.
    """

    def __init__(self, limits: HostLimits, path: Path | None = None) -> None:
        self._shared = SharedNumbers(_FIRST_CORE + limits.modelled_cores, path)
        self._lock, self._free_at = self._shared.lock, self._shared.values
        self._cores = range(_FIRST_CORE, _FIRST_CORE + limits.modelled_cores)
        self._sender_s_per_byte = _s_per_byte(limits.egress_mbit_s)
        self.set_rates(limits)

    def set_rates(self, limits: HostLimits) -> None:
        """Give the interface the rates of these limits. What is reserved keeps its times."""
        self._egress_s_per_byte = _s_per_byte(limits.egress_mbit_s)
        self._ingress_s_per_byte = _s_per_byte(limits.ingress_mbit_s)

    def reserve_cpu(self, now: float, cpu_s: float) -> float:
        """Reserve CPU; return when that work is done."""
        if not cpu_s:
            return now
        with self._lock:
            return self._reserve_core(now, cpu_s)

    def reserve_thread(self, starts_at: float, cpu_s: float) -> float:
        """Reserve CPU for work that cannot begin before `starts_at`; return when it is done.

        It takes the core that idles least until then, so the others remain free for earlier work.
        """
        with self._lock:
            idle = [core for core in self._cores if self._free_at[core] <= starts_at]
            if not idle:
                return self._reserve_core(starts_at, cpu_s)
            self._free_at[max(idle, key=self._free_at.__getitem__)] = end = starts_at + cpu_s
            return end

    def reserve_send(
        self, now: float, cpu_s: float, size: float, *, is_urgent: bool = False
    ) -> float:
        """Reserve CPU, then the time to send `size` bytes; return when the last has left."""
        with self._lock:
            ready_at = self._reserve_core(now, cpu_s)
            self._leave_uplink_idle(ready_at)
            return self._pass_interface(_EGRESS, ready_at, size, self._egress_s_per_byte, is_urgent)

    def reserve_receive(self, starts_at: float, size: float, *, is_urgent: bool = False) -> float:
        """Reserve the time to receive `size` bytes from `starts_at`; return when the last arrives.

        The caller reserves the CPU only at that time, so that no core idles until the bytes arrive.
        """
        with self._lock:
            return self._pass_interface(
                _INGRESS, starts_at, size, self._ingress_s_per_byte, is_urgent
            )

    @property
    def uplink_free_at(self) -> float:
        """When all that is reserved has left."""
        return self._free_at[_EGRESS]

    def unsent_bytes(self, now: float) -> float:
        """Return how much a limited uplink could send until `uplink_free_at`."""
        return max(0.0, self.uplink_free_at - now) / self._egress_s_per_byte

    def fair_share_bytes(self, now: float) -> float:
        """Return how much of the uplink one connection could have had so far (`backlogs`).

        It grows with what the busiest connection sends, and with the time that the uplink is idle.
        """
        with self._lock:
            self._leave_uplink_idle(now)
            return self._free_at[_FAIR_SHARE]

    def raise_fair_share(self, share_bytes: float) -> None:
        """Raise `fair_share_bytes` to at least this."""
        with self._lock:
            self._free_at[_FAIR_SHARE] = max(self._free_at[_FAIR_SHARE], share_bytes)

    def transmission_s(self, size: float) -> float:
        """Return the time that another host takes to send `size` bytes at full speed."""
        return size * self._sender_s_per_byte

    def close(self) -> None:
        """Stop sharing the budget."""
        self._shared.close()
        self._lock = self._shared.lock

    def _leave_uplink_idle(self, until: float) -> None:
        """Add to the fair share what the uplink could have sent until then."""
        idle_s = until - self._free_at[_EGRESS]
        if idle_s > 0 and self._egress_s_per_byte:
            self._free_at[_FAIR_SHARE] += idle_s / self._egress_s_per_byte
            self._free_at[_EGRESS] = until

    def _pass_interface(
        self, direction: int, start: float, size: float, s_per_byte: float, is_urgent: bool
    ) -> float:
        """Reserve one direction of the interface; return when the last byte has passed."""
        turn_at = max(start, self._free_at[direction])
        passing_s = size * s_per_byte
        self._free_at[direction] = end = turn_at + passing_s
        if is_urgent:
            # An urgent message waits only for one packet and for earlier urgent messages. It delays
            # later reservations like any message, but those that it overtakes keep their times.
            turn_at = min(turn_at, start + PACKET_BYTES * s_per_byte)
            end = max(turn_at, self._free_at[direction + _URGENT_OFFSET]) + passing_s
            self._free_at[direction + _URGENT_OFFSET] = end
        return end

    def _reserve_core(self, start: float, cpu_s: float) -> float:
        """Reserve the core that is free first; return when the work is done."""
        if not cpu_s:
            return start
        core = _FIRST_CORE
        if len(self._cores) > 1:
            core = min(self._cores, key=self._free_at.__getitem__)
        self._free_at[core] = end = max(start, self._free_at[core]) + cpu_s
        return end


def _s_per_byte(mbit_s: float) -> float:
    """Return how long a byte takes at a rate; 0 stands for no limit."""
    return 8e-6 / mbit_s if mbit_s else 0.0
