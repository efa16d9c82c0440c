"""Deliberate bugs in the skips and revocations of Mencius."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Collection, Iterable

from msgspec.structs import replace

from actors.checker.mutant import MENCIUS, mutant
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AnyRecord,
    DurableState,
    SkipRecord,
)
from actors.protocols.mencius.mencius import Mencius
from actors.protocols.mencius.messages import Ballot, Fill, Revoke, RevokeOk, Suggest
from actors.protocols.mencius.replicated_log import MenciusLog
from actors.protocols.mencius.revocation import Revocation
from actors.protocols.messages import Accepted
from actors.protocols.types import Instance, ReplicaId

# --- Skips and suggestions ------------------------------------------------------------------------


@mutant(Mencius._learn_skips, "network", protocols=MENCIUS)
def implicit_skip(self: Mencius, owner: ReplicaId, _first: Instance, below: Instance) -> None:
    """An instance counts as skipped if its suggestion has not arrived before a later message."""
    first = self._log.next_turn(owner, self._log.first_undecided)
    for instance in range(first, below, self._replicas):
        if self._log.find(instance) is None:
            self._log.decide_no_ops(instance, instance + self._replicas)


@mutant(DurableState.skip, "full", "plots-full", protocols=MENCIUS)
def skip_not_synced(self: DurableState, first: Instance, end: Instance) -> None:
    """A replica announces a skip before it is synced, so it may use the instance after a crash."""
    self._keep(SkipRecord(first, end), lazy=True)


@mutant(Mencius.restore_skips, "skips", protocols=MENCIUS)
def skips_not_replayed(_self: Mencius, _first: Instance, _end: Instance) -> None:
    """A restarted replica does not read its skips, so it may use these instances."""


@mutant(Mencius.on_suggest, protocols=MENCIUS)
def revoked_suggestion_accepted(
    self: Mencius, sender: ReplicaId, message: Suggest, now: float
) -> None:
    """A replica accepts a suggestion although it has promised that instance to a revoker."""
    turns = self._log.turns[sender]
    end, turns.promised_end = turns.promised_end, 0
    revoked_suggestion_accepted.original(self, sender, message, now)
    turns.promised_end = end


# --- Revocation -----------------------------------------------------------------------------------


@mutant(Revocation._choose, protocols=MENCIUS)
def revoker_ignores_votes(
    self: Revocation, promises: Collection[RevokeOk], first: Instance, end: Instance
) -> list[Accepted]:
    """A revoker keeps only the suggestions that it has accepted itself."""
    own_promise, *_ = promises
    own_instances = {vote.instance for vote in own_promise.accepted}
    suggestions: list[Accepted] = revoker_ignores_votes.original(self, promises, first, end)
    return [vote for vote in suggestions if vote.instance in own_instances]


@mutant(Revocation._choose, "revokers", "fills", protocols=MENCIUS)
def revoker_ignores_no_ops(
    self: Revocation, promises: Collection[RevokeOk], first: Instance, end: Instance
) -> list[Accepted]:
    """A revoker keeps a suggestion although the no-op has a vote in a higher ballot."""
    stripped_promises = [replace(promise, no_ops=[]) for promise in promises]
    suggestions: list[Accepted] = revoker_ignores_no_ops.original(
        self, stripped_promises, first, end
    )
    return suggestions


@mutant(Revocation._choose, protocols=MENCIUS)
def revoker_proposes_request(
    self: Revocation, promises: Collection[RevokeOk], first: Instance, end: Instance
) -> list[Accepted]:
    """A revoker uses a free instance for a request, as a new leader of Paxos may."""
    suggestions: list[Accepted] = revoker_proposes_request.original(self, promises, first, end)
    waiting = self._log.accepted_from(self._log.first_undecided)
    if suggestions or not waiting:
        return suggestions
    return [Accepted(first, 0, waiting[0].value)]


@mutant(DurableState.promise_range, "full", "plots-full", protocols=MENCIUS)
def revocation_promise_not_stored(self: DurableState, ballot: Ballot, end: Instance) -> None:
    """A replica does not write its promise to a revoker to the journal."""
    if not self.persists_votes:
        revocation_promise_not_stored.original(self, ballot, end)


@mutant(MenciusLog._restore, "fills", protocols=MENCIUS)
def fill_not_replayed(self: MenciusLog, records: Iterable[AnyRecord]) -> None:
    """A restarted replica does not read its votes for a revoker's no-ops."""
    others = [record for record in records if not isinstance(record, AcceptNoOpsRecord)]
    fill_not_replayed.original(self, others)


@mutant(Revocation.on_fill, "revokers", protocols=MENCIUS)
def late_fill_accepted(self: Revocation, sender: ReplicaId, message: Fill, now: float) -> None:
    """A replica accepts the Fill of one revoker although it has promised the next one."""
    late_fill_accepted.original(self, sender, message, now)
    self._accept(message)


@mutant(Revocation._votes, "revokers", protocols=MENCIUS)
def cut_promise_taken_as_whole(self: Revocation, message: Revoke) -> RevokeOk:
    """A promise whose votes do not fit a frame still claims to cover the whole range."""
    promise: RevokeOk = cut_promise_taken_as_whole.original(self, message)
    return replace(promise, end=message.end)
