"""The interface of an external system: starting hosts, finding the leader, performing operations.

Paxoscope takes care of folders, ports, logs, signals, cuts, timeouts and clean-up.
docs/guides/external-systems.md#benchmark-your-own-system has an example.
"""

from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any, Literal, NamedTuple, Protocol

import msgspec

from actors.protocols.config import CrashModel, ReadsFrom, WorkloadConfig
from actors.protocols.presentation import Paper
from actors.protocols.registry import NoOptions

SPARE_PORTS = 3


class Host(NamedTuple):
    """A host of a system. Its address, ports and folder stay the same if it restarts."""

    number: int
    """The number of the host, from 0."""
    ip: str
    """The address on which its process must listen."""
    peer_port: int
    """A free port for peer connections."""
    client_port: int
    """A free port for client connections."""
    folder: Path
    """The working folder of its process, empty at first. It exists only on its machine."""

    @property
    def spare_ports(self) -> range:
        """Three more ports, such as for ZooKeeper's elections."""
        return range(self.client_port + 1, self.client_port + 1 + SPARE_PORTS)

    @property
    def log(self) -> Path:
        """The file with the output of its process since the last start."""
        return self.folder / "output.log"


class Deployment(NamedTuple):
    """The hosts and settings of an external system in one run."""

    hosts: Sequence[Host]
    """All hosts of the system, in the order of their numbers."""
    config: WorkloadConfig
    """The settings of the run."""
    options: Any
    """The setting `protocol_options`, as an instance of `System.options`."""


class Operation(NamedTuple):
    """An operation of a client.

    For services other than `kv`, a request is a put of its bytes, keyed by client number.
    """

    kind: Literal["get", "put", "exchange", "compare_and_set", "delete", "scan"]
    """An exchange is a put that returns the previous value."""
    key: bytes
    """The key to read or write, or the first key of a scan."""
    value: bytes = b""
    """The value to write, if the operation writes one."""
    expected: bytes = b""
    """A compare-and-set writes only if the key has this value."""
    end: bytes = b""
    """A scan reads from `key` up to, but not including, this key."""


class Connection(Protocol):
    """The connection of one client to one host. It has at most one outstanding operation."""

    async def perform(self, operation: Operation) -> bytes | None:
        """Return the value that the key had before the operation, or None if it had none.

        The result of a put or a scan is ignored. Raise `Redirect` or `Refused` only if the
        operation definitely had no effect. After an OSError, an EOFError or a timeout, its outcome
        is unknown, and the connection is closed. Any other exception fails the run.
        """

    def close(self) -> None:
        """Release the connection."""


class Refused(Exception):  # noqa: N818 # An outcome, not an error of the program.
    """The operation had no effect, and never will."""


class Redirect(Refused):
    """The operation had no effect. The client should send it to the host with this number."""

    def __init__(self, host: int) -> None:
        super().__init__(f"redirected to host {host}")
        self.host = host


class System(NamedTuple):
    """An external system. Set `protocol` to a file that defines one as `SYSTEM`."""

    name: str
    description: str
    """A one-line description for users."""
    version: Callable[[Any], str]
    """Returns the installed version, given the options. It becomes part of a run's identity.

    Raises OSError if the system is not installed, or ValueError with what is wrong.
    """
    command: Callable[[Deployment, Host], Sequence[str]]
    """Returns the command that starts or restarts a host. It may write into the host's folder."""
    connect: Callable[[Deployment, Host], Awaitable[Connection]]
    """Connects a client. Raises OSError unless the host is ready for operations."""
    leads: Callable[[Deployment, Host], Awaitable[int | None]] | None = None
    """Returns the term (view, ballot) in which a host leads, or None if it does not.

    The highest term counts. It runs on the host's machine, ten times a second, and may raise
    OSError. Without it, the system has no leader.
    """
    installation: str = ""
    """What to do if the system is missing, such as "install the Debian package NAME"."""
    options: type[msgspec.Struct] = NoOptions
    """Its own settings, which users give in `protocol_options`."""
    services: tuple[str, ...] = ("null",)
    """The services whose operations it performs. Linearizability is checked only with `kv`."""
    crash_models: tuple[CrashModel, ...] = ("crash_stop",)
    """With "full", a host that restarts finds its state in its folder."""
    reads_from: tuple[ReadsFrom, ...] = ("log",)
    """With "any_replica", clients spread their reads over all hosts."""
    spreads_clients: bool = False
    """Whether clients are spread evenly over all hosts. Otherwise they follow the leader."""
    label: str = ""
    """Its display name. By default, `name`."""
    colour: str = ""
    """Its colour in figures, such as "#D55E00"."""
    paper: Paper | None = None
    """The publication that `paxoscope paper` cites for it."""
    resembles: str = "raft"
    """For built-in systems: the protocol that `paxoscope calibrate` simulates in its place."""
    refusal: Callable[[WorkloadConfig, Any, bool], str] = lambda *_: ""
    """Returns why it cannot run, and what to do; "" if it can.

    It gets the settings, its options, and whether all hosts must listen on loopback only.
    """
    restarts: bool = True
    """Whether a host may be restarted under any crash model. The verdict shows what it has lost."""
    settings: tuple[str, ...] = ()
    """For built-in systems: the settings of protocols, such as `window`, that it reads, too."""
