"""A system on modelled hosts whose throughput, stalls and lag a test can watch."""

from collections import defaultdict
from typing import NamedTuple

from actors.protocols.groups.nodes import replicas_by_group
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.system import System
from tests.support.simulated import point

STEP_S = 0.1


class Watched(NamedTuple):
    """The throughput, the longest time without a reply, and the largest lag of a period."""

    throughput_rps: float
    stall_s: float
    lag_batches: int


class WatchedSystem(System):
    """Measures lag at the executors, independently of what flow control believes."""

    def __init__(self, **settings: object) -> None:
        config = point(**settings).workload_config()
        super().__init__(config, world=HostSimulator(config))

    def watch(self, seconds: float) -> Watched:
        """Run for some time, and return what happened."""
        first, replied_at, stall_s, lag = self.completed, self.world.now, 0.0, 0
        for _ in range(round(seconds / STEP_S)):
            before = self.completed
            self.world.run(STEP_S)
            if self.completed > before:
                replied_at = self.world.now
            stall_s, lag = max(stall_s, self.world.now - replied_at), max(lag, self._lag_batches())
        return Watched((self.completed - first) / seconds, stall_s, lag)

    def _lag_batches(self) -> int:
        executed = defaultdict(list)
        for host in self.replicas.values():
            for group, replica in replicas_by_group(host).items():
                executed[group].append(replica.executor.finished_batches)
        return max(max(batches) - min(batches) for batches in executed.values())
