"""Maps the name of the specification that a protocol declares to the monitor that checks it.

With "none", no step is checked.
"""

from actors.checker.log_monitor import PaxosMonitor, RaftMonitor
from actors.checker.mencius_specification import MenciusMonitor
from actors.checker.monitor import Monitor

MONITORS: dict[str, type[Monitor]] = {
    "none": Monitor,
    "paxos": PaxosMonitor,
    "raft": RaftMonitor,
    "mencius": MenciusMonitor,
}


def find_monitor(specification: str) -> type[Monitor]:
    """Return the monitor of a specification. Raise LookupError, which lists the known ones."""
    if specification not in MONITORS:
        raise LookupError(f"specification = {specification!r}: must be {' or '.join(MONITORS)}")
    return MONITORS[specification]
