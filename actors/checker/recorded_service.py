"""Records what a replica executes, by a wrapper around its service."""

import zlib
from collections.abc import Callable, Iterator
from typing import NamedTuple, cast

import msgspec

from actors.checker.history import ExecutionLog, InstalledState, Moment
from actors.checker.tags import untagged
from actors.checker.violations import Fact
from actors.protocols.execution.service import ReadableService, Service
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import RemoteProtocolError, ReplicaId
from actors.simulation.process import WriteState


class _Snapshot(msgspec.Struct, array_like=True, omit_defaults=True):
    state: bytes
    commands: list[bytes]
    rotation: int = 0
    """How many commands were moved from the front to the end."""


_SNAPSHOT_DECODER = msgspec.msgpack.Decoder(_Snapshot)


class _ReplacedLog(NamedTuple):
    """What a replica had executed when it installed a snapshot that contradicts it."""

    commands: list[bytes]
    moments: list[Moment]
    times_s: list[float]


class RecordedService:
    """The service of one incarnation of a replica. It records tagged commands and executes them."""

    has_canonical_snapshots = True  # The checker runs only the built-in services.

    def __init__(
        self,
        service: Service,
        moment: Callable[[], Moment],
        clock: Callable[[], float] = lambda: 0.0,
        on_restore: Callable[[], None] = lambda: None,
    ) -> None:
        self.commands: list[bytes] = []
        """The tagged commands executed so far, including those in an installed snapshot."""
        self.moments: list[Moment] = []
        """When each command was executed or installed."""
        self._times_s: list[float] = []
        self._replaced_logs: list[_ReplacedLog] = []
        self._is_disk_observed = False
        self._commands_at_last_sync = 0
        self._installed_states: list[InstalledState] = []
        self._restores: list[Fact] = []
        self._last_snapshot: Fact | None = None
        self._started_s = clock()
        self._service = service
        self._moment = moment
        self._clock = clock
        self._on_restore = on_restore

    # --- The service ---

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        """Execute the commands without their tags."""
        tagged = list(commands.values())
        self.commands += tagged
        self._time_new_commands()
        return self._service.execute(untagged(tagged))

    def read(self, commands: ByteStringArray) -> ByteStringArray:
        """Answer tagged commands that change nothing."""
        return cast(ReadableService, self._service).read(untagged(commands.values()))

    def snapshot(self) -> bytes:
        """Return the state and the commands that led to it."""
        text = f"takes a snapshot of {len(self.commands)} requests"
        self._last_snapshot = Fact(self._clock(), text)
        return msgspec.msgpack.encode(self._snapshot())

    def _snapshot(self) -> _Snapshot:
        return _Snapshot(self.state(), self.commands)

    def restore(self, snapshot: bytes) -> None:
        """Install state and commands. Raises RemoteProtocolError if this is not a snapshot."""
        try:
            decoded = _SNAPSHOT_DECODER.decode(snapshot)
        except msgspec.MsgspecError as error:
            raise RemoteProtocolError(f"not a snapshot with its commands: {error}") from error
        state = decoded.state
        commands = _rotated(decoded.commands, -decoded.rotation)
        now = self._clock()
        how = "restarts from a checkpoint" if now == self._started_s else "installs a snapshot"
        self._restores.append(Fact(now, f"{how} of {len(commands)} requests"))
        self._service.restore(state)
        self._installed_states.append(InstalledState(now, list(commands), self.state()))
        if commands[: len(self.commands)] != self.commands:
            self._replaced_logs.append(_ReplacedLog(self.commands, self.moments, self._times_s))
            self.moments, self._times_s = [], []
        self.commands = commands
        self._time_new_commands()
        self._on_restore()

    def _time_new_commands(self) -> None:
        new = len(self.commands) - len(self.moments)
        self.moments += [self._moment()] * new
        self._times_s += [self._clock()] * new

    # --- The record ---

    def observe_disk(self, writes: WriteState) -> None:
        """Count commands only once the disk is synced, because until then a crash may undo them."""
        self._is_disk_observed = True
        if writes == "synced":
            self._commands_at_last_sync = len(self.commands)

    def state(self) -> bytes:
        """Return a snapshot without the commands."""
        return self._service.snapshot()

    def has_restored(self) -> bool:
        """Return whether the replica has installed a snapshot or a checkpoint."""
        return bool(self._restores)

    def snapshot_facts(self) -> list[Fact]:
        """Return when the replica has restored snapshots, and when it has taken its last one."""
        taken = [self._last_snapshot] if self._last_snapshot else []
        return sorted(self._restores + taken)

    def logs(
        self, host: ReplicaId, incarnation: int, *, is_up: bool, has_settled: bool
    ) -> Iterator[ExecutionLog]:
        """Yield the present log, and then those that snapshots have replaced."""
        may_have_lost_commands = self._is_disk_observed and not is_up
        kept = self._commands_at_last_sync if may_have_lost_commands else len(self.commands)
        yield ExecutionLog(
            host,
            incarnation,
            commands=self.commands[:kept],
            moments=self.moments[:kept],
            times_s=self._times_s[:kept],
            undone=list(zip(self.commands[kept:], self.moments[kept:], strict=True)),
            is_settled=is_up and has_settled,
            state=self.state() if is_up else None,
            installed=list(self._installed_states),
        )
        # The replica was up when it replaced these logs, so unsynced commands count.
        for commands, moments, times_s in self._replaced_logs:
            yield ExecutionLog(
                host, incarnation, commands, moments, times_s=times_s, is_replaced=True
            )


class VaryingService(RecordedService):
    """A service whose snapshots of one state differ in their order, as with a pickled set."""

    has_canonical_snapshots = False

    def _snapshot(self) -> _Snapshot:
        rotation = zlib.crc32(repr(self._clock()).encode()) % max(1, len(self.commands))
        return _Snapshot(self.state(), _rotated(self.commands, rotation), rotation)


def _rotated(commands: list[bytes], count: int) -> list[bytes]:
    return commands[count:] + commands[:count]
