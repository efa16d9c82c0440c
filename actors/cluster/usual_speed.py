"""The speed that a soft quota is a share of: the usual one of a core of the hosts' machine.

Invariant: all runs of a command, and the stored runs that it resumes, have one usual speed. So the
same quota buys the same work in all of them.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Iterable


class UsualSpeed:
    """The usual time of the work probe. It is measured for the first run with a quota."""

    def __init__(self) -> None:
        self.probe_ms = math.nan

    def resume(self, stored_ms: Iterable[float]) -> None:
        """Take over the speed of the stored runs with a quota, if there are any."""
        self.probe_ms = next(iter(stored_ms), self.probe_ms)

    async def measure(
        self, nodes: Iterable[str], time_on: Callable[[str], Awaitable[float]]
    ) -> float:
        """Return `probe_ms`. The slowest node sets it, so that every node can afford the quota."""
        if math.isnan(self.probe_ms):
            self.probe_ms = max(await asyncio.gather(*map(time_on, nodes)))
        return self.probe_ms
