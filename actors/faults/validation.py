"""Checks before a run whether a system can execute a fault schedule.

`check` first looks at each event by itself: its targets must exist, and a restart needs stable
storage. Then it rehearses the whole schedule, to find problems that depend on order and time.
"""

from collections.abc import Iterator, Sequence

from actors.faults.schedule import (
    FAULTS_MAX,
    Event,
    FaultError,
    FaultSchedule,
    Part,
    Target,
    describe_position,
)
from actors.notation.spelling import format_number
from actors.protocols.config import CrashModel
from actors.protocols.types import ReplicaId


def check(
    events: Sequence[Event],
    *,
    replicas: int,
    client_actors: int,
    has_coordinators: bool,
    crashes_tolerated: int,
    crash_model: CrashModel,
    window_s: float,
) -> Iterator[str]:
    """Yield one line for each reason why a system with these settings cannot have these faults."""
    counts: dict[Part, int] = {
        "host": replicas,
        "replica": replicas,
        "coordinator": replicas if has_coordinators else 0,
        "client_actor": client_actors,
        "node": replicas,
    }
    is_possible = True
    for index, event in enumerate(events):
        reasons = [
            _why_no_such_target(target, counts[target.part]) for target in event.action.targets
        ]
        if event.action.verb == "restart" and crash_model == "crash_stop":
            reasons.append(
                'needs crash_model = "epoch" or "full"; under "crash_stop" a replica has no stable '
                "storage, so it cannot safely rejoin"
            )
        for reason in filter(None, reasons):
            is_possible = False
            yield f"{describe_position(index, str(event))}: {reason}"
    if is_possible:
        try:
            yield from _rehearse(events, replicas, crashes_tolerated, window_s)
        except FaultError as error:
            yield str(error)


def _why_no_such_target(target: Target, count: int) -> str:
    """Return why a target does not exist in a system with `count` of its kind; "" if it exists."""
    if count == 0:
        return f"this protocol has no {target.part}"
    if isinstance(target.who, int) and target.who >= count:
        allowed = f"from 0 to {count - 1}" if count > 1 else "0"
        return f"{target} must be {allowed}"
    if target.who == "follower" and count == 1:
        return "a single replica has no follower"
    return ""


def _rehearse(
    events: Sequence[Event], replicas: int, crashes_tolerated: int, window_s: float
) -> Iterator[str]:
    """Go through the schedule as if everything took effect at once; yield what cannot happen.

    The first host that is up counts as the leader.
    """
    schedule = FaultSchedule(events, window_s=window_s, replicas=replicas)
    happened: set[int] = set()  # Positions of events.
    down: set[ReplicaId] = set()  # Hosts whose replica is killed and not restarted.
    lost: set[ReplicaId] = set()  # Hosts whose Ray node was killed.
    for _ in range(FAULTS_MAX + 1):
        if not schedule.next_s < window_s:
            break
        leader = min(set(range(replicas)) - down, default=0)
        fault = schedule.pop_next(leader)
        schedule.on_applied(fault, fault.time_s)
        happened.add(fault.event)
        for target in fault.action.targets:
            if fault.action.verb == "kill" and target.part not in ("coordinator", "client_actor"):
                down.add(target.number)
                if target.part == "node":
                    lost.add(target.number)
            elif fault.action.verb == "restart" and target.number in lost:
                raise FaultError(f"cannot restart {target}: its node has been killed")
            elif fault.action.verb == "restart" and target.part != "coordinator":
                down.discard(target.number)
    else:  # The schedule has not ended after `FAULTS_MAX` faults.
        raise FaultError(f"must be at most {FAULTS_MAX:,} faults; repeat them less often")
    if lost and len(down) > crashes_tolerated:
        tolerance = f"the protocol tolerates at most {crashes_tolerated}"
        yield f"{len(down)} of {replicas} hosts would stay down; {tolerance}"
    for index, event in enumerate(events):
        if index not in happened:
            too_late = f"must come before the window ends at duration_s = {format_number(window_s)}"
            yield f"{describe_position(index, str(event))}: {too_late}"
