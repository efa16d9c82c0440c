"""The classes that describe an external system, so that Paxoscope can measure it."""

from actors.protocols.config import WorkloadConfig
from actors.protocols.presentation import Paper
from actors.systems.system import Connection, Deployment, Host, Operation, Redirect, Refused, System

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
