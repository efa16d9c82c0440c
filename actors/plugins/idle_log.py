"""Keeps users' protocols from earlier releases working.

In those releases every replica had a replicated log, as its attribute `ordering`, and users' code
may still read it. So a replica without a log gets an idle one, which is built on first use.
"""

from collections.abc import Sequence
from functools import cached_property
from importlib import import_module
from typing import Any


class BackwardCompatible:
    """Adds `ordering` to a replica that has no replicated log, but has `out` and `executor`."""

    def __init__(self, me: int, config: object, records: Sequence[bytes]) -> None:
        self.__log_arguments = me, config, records

    @cached_property
    def ordering(self: Any) -> Any:
        """A log of Paxos that orders nothing. Its modules are imported only if it is used."""
        me, config, records = self.__log_arguments
        durable_state = import_module("actors.protocols.log.durable_state")
        replicated_log = import_module("actors.protocols.paxos.replicated_log")
        journal = durable_state.DurableState(config, self.out, records)
        return replicated_log.ReplicatedLog(me, config, journal, self.out, self.executor)
