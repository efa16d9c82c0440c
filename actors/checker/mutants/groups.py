"""Deliberate bugs in what groups share, and in how clients choose them."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

import numpy as np
from numpy.typing import NDArray

from actors.checker.mutant import mutant
from actors.protocols.clients.router import Router
from actors.protocols.groups.journal import Entry, SharedJournal
from actors.protocols.groups.router import GroupRouter
from actors.protocols.node import ReplaceRecords
from actors.protocols.request_batch import U32, U32s


@mutant(GroupRouter._choose_groups, "groups")
def group_of_the_client(self: GroupRouter, clients: U32s) -> U32s:
    """Each client always uses the same group, whatever the key."""
    return clients % U32.type(len(self._groups))


@mutant(Router._is_in_group, "groups", "groups-restarts")
def retried_in_every_group(self: Router) -> NDArray[np.bool_]:
    """A group that loses its leader is sent the outstanding requests of the other groups, too."""
    return np.ones(self._clients, np.bool_)


@mutant(SharedJournal.replace, "groups-restarts")
def checkpoint_of_the_host(
    self: SharedJournal, group: int, effect: ReplaceRecords
) -> ReplaceRecords:
    """The checkpoint of one group replaces the whole journal, with the votes of other groups."""
    return ReplaceRecords((self._add(Entry(group, effect.records, replace=True)),))
