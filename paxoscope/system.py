"""All that the file of a real system imports."""

from actors.protocols.config import WorkloadConfig
from actors.protocols.presentation import Paper
from actors.systems.system import (
    Connection,
    Deployment,
    Host,
    Operation,
    Redirect,
    Refused,
    System,
)

__all__ = [
    "Connection",
    "Deployment",
    "Host",
    "Operation",
    "Paper",
    "Redirect",
    "Refused",
    "System",
    "WorkloadConfig",
]
