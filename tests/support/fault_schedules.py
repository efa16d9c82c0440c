"""Validates a fault schedule that is given as text."""

from actors.faults import validation
from actors.faults.schedule import parse
from actors.protocols.config import CrashModel

WINDOW_S = 10.0


def problems(
    words: str,
    replicas: int = 3,
    has_coordinators: bool = True,
    crash_model: CrashModel = "full",
    window_s: float = WINDOW_S,
) -> list[str]:
    return list(
        validation.check(
            parse(words),
            replicas=replicas,
            client_actors=2,
            has_coordinators=has_coordinators,
            crashes_tolerated=replicas // 2,
            crash_model=crash_model,
            window_s=window_s,
        )
    )
