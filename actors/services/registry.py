"""Finds services by name.

To add one, add a file that defines a `SERVICE` to this package, or name one of your own as
`my_package.module:SERVICE`.
"""

from collections.abc import Callable

import msgspec

import actors.services
from actors.plugins.extensions import Extensions
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import Service, Workload


class ServiceDefinition(msgspec.Struct, frozen=True, kw_only=True):
    """A service that can be replicated, and its workload."""

    name: str
    """The value of the setting `service`."""
    description: str
    """A one-line description for users."""
    service: Callable[[], Service]
    """Return the state machine of one replica, in its initial state."""
    workload: Callable[[WorkloadConfig], Workload]
    """Return the generator of the commands that clients send."""


SERVICES = Extensions(ServiceDefinition, actors.services, "SERVICE")
