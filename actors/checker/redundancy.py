"""Checks that every replica catches up, while the load goes on or after it has ended.

Only under load can a replica need one snapshot after the other, or fetch decisions more slowly than
they are made. Only without load can it wait for ever for a message that a new request would cause.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from actors.protocols.status import status_of
from actors.protocols.types import ReplicaId
from actors.simulation.system import SETTLING_STEP_S, System


class _Progress(NamedTuple):
    batches: int
    """The number of batches that a replica has executed."""
    snapshots: float
    """The number of snapshots that it has installed."""
    is_recovering: bool

    def has_reached(self, batches: int) -> bool:
        return self.batches >= batches and not self.is_recovering


_ByHost = dict[ReplicaId, _Progress]


def await_catch_up(system: System, deadline_s: float, periods: int = 1) -> Iterator[str]:
    """Run a system until each replica that is up has caught up. Yield those that do not in time.

    A replica has caught up if it keeps up for this many `periods` in a row: by the end of each, it
    has executed all that any replica had at the beginning, and has needed no snapshot. A period is
    `suspect_timeout_ms`, or up to `periods` times that, which allows for a larger but steady lag.
    """
    world = system.world
    end_s = world.now + deadline_s
    samples = [_progress(system)]
    behind = set(samples[0])
    while behind and world.now < end_s:
        world.run(system.config.suspect_timeout_ms / 1e3)
        samples.append(_progress(system))
        behind &= samples[-1].keys()  # A replica that has crashed need not catch up.
        for timeouts in range(1, periods + 1):
            if len(samples) > periods * timeouts:
                ends = samples[-1 - periods * timeouts :: timeouts]
                behind = {host for host in behind if not _has_kept_up(host, ends)}
    for host in sorted(behind):
        yield _describe_lag(host, f"under load in {deadline_s:g} s", samples[0], samples[-1])


def await_idle_catch_up(system: System, deadline_s: float) -> Iterator[str]:
    """Run a system without load until no replica lags. Yield those that still do at the end."""

    def behind() -> list[ReplicaId]:
        progress = _progress(system)
        most = _most_batches(progress)
        return sorted(host for host, each in progress.items() if not each.has_reached(most))

    initial = _progress(system)
    system.world.wait(lambda: not behind(), deadline_s, SETTLING_STEP_S)
    for host in behind():
        yield _describe_lag(host, f"in {deadline_s:g} s without load", initial, _progress(system))


def _has_kept_up(host: ReplicaId, samples: Sequence[_ByHost]) -> bool:
    return all(
        after[host].has_reached(_most_batches(before))
        and after[host].snapshots == before[host].snapshots
        for before, after in pairwise(samples)
    )


def _describe_lag(host: ReplicaId, when: str, initial: _ByHost, final: _ByHost) -> str:
    snapshots = final[host].snapshots - initial[host].snapshots
    line = (
        f"liveness: replica {host} does not catch up {when}: it has "
        f"executed {final[host].batches} of {_most_batches(final)} batches, "
        f"and installed {snapshots:g} snapshots"
    )
    return f"{line}, and is still recovering" if final[host].is_recovering else line


def _most_batches(progress: _ByHost) -> int:
    return max((each.batches for each in progress.values()), default=0)


def _progress(system: System) -> _ByHost:
    return {
        host: _Progress(
            replica.executor.batches,
            replica.counts().get("snapshots_installed", 0),
            status_of(replica).is_recovering,
        )
        for host, replica in system.replicas.items()
    }
