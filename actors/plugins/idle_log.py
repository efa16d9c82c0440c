"""Gives protocols of earlier releases the attribute `ordering`, which every replica had then."""

from functools import cached_property
from importlib import import_module
from typing import Any


class IdleLog:
    """For a replica that orders by itself, and has `out` and `executor`."""

    _idle_log_of: tuple[Any, ...]
    """The number, the settings and the records with which the replica was created."""

    @cached_property
    def ordering(self: Any) -> Any:
        """A log of Paxos that orders nothing. Like old module names, it is looked up on demand."""
        me, config, records = self._idle_log_of
        journal = import_module("actors.protocols.log.durable_state").DurableState
        log = import_module("actors.protocols.paxos.replicated_log").ReplicatedLog
        return log(me, config, journal(config, self.out, records), self.out, self.executor)
