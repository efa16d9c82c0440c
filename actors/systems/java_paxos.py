"""Runs the original Java implementations of JPaxos and S-Paxos, to measure them from outside.

`JavaPaxos` configures and starts a replica of either, and `Client` speaks their client protocol.
Users bring the *build*: a clone with its classes in `bin` and its libraries in `lib`. Its classes
show which `Revision` it is.

A client has one TCP connection. It asks for an id, and then sends requests. All numbers are
big-endian:

    client: "T"                          replica: client i64
    client: 0 i32 | request              or, in 2012: 0 i32 | request_bytes i32 | request
    replica: status i32 | size i32 | reply

A request and, with status 0, a reply are `client i64 | sequence i32 | size i32 | bytes`.
"""

import asyncio
import hashlib
import os
import re
import struct
import subprocess
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

import msgspec

from actors.operating_system import expand_home
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.systems.system import Deployment, Host, Operation, System

_CLIENT_ID = struct.Struct(">q")
_INT = struct.Struct(">i")
_REQUEST_HEAD = struct.Struct(">qii")
_STATUS_AND_SIZE = struct.Struct(">ii")
_NEW_CLIENT = b"T"
_REQUEST_TAG = _INT.pack(0)
_OK = 0


class Options(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The options of both systems."""

    build: str = ""
    """The absolute path of the clone. By default, the value of an environment variable."""
    main_class: str = ""
    """The class that starts a replica, given its number. By default, the built-in echo service."""
    properties: str = ""
    """Further lines of paxos.properties, separated by commas, such as "Network=NIO"."""
    listen_on_all: bool = False
    """Whether it may run on this machine alone, although it listens on all interfaces."""


class Revision(NamedTuple):
    """How a range of commits is started, what it logs, and how it frames a request."""

    main_class: str
    logging_property: str
    """The system property that names the configuration of its logging library."""
    logging_file: str
    logging: str
    """The content of `logging_file`. It must log `prepared`, and nothing for each request."""
    prefixes_size: bool
    """Whether the size of a request precedes it."""
    prepared: bytes = rb"View prepared (\d+)\s"
    """The pattern in the log of a replica that has become the leader. Its group is the view."""
    check: Callable[[Path], None] = lambda _: None
    """Raises ValueError if the build at a path is unfit for measurements."""


REVISION_OF_2012 = Revision(
    main_class="lsr.paxos.test.EchoServer",
    logging_property="java.util.logging.config.file",
    logging_file="logging.properties",
    logging="""handlers = java.util.logging.ConsoleHandler
java.util.logging.SimpleFormatter.format = %4$s %5$s%6$s%n
.level = WARNING
""",
    prefixes_size=True,
)
"""What both code bases had in common when S-Paxos was forked from JPaxos."""


def class_file(build: Path, name: str) -> Path:
    """Return the path that a class has in a build."""
    return build / "bin" / f"{name.replace('.', '/')}.class"


_SETTINGS = (
    "window", "batch_bytes_max", "batch_delay_ms", "heartbeat_interval_ms", "suspect_timeout_ms",
    "dissemination_batch_bytes_max", "dissemination_batch_delay_ms", "ack_delay_ms",
)  # fmt: skip
"""The settings that `_properties` passes on."""


class JavaPaxos(NamedTuple):
    """One of the two code bases. Its methods are the fields of a `System`."""

    repository: str
    variable: str
    """The environment variable with the path of the build."""
    newest: Revision
    older: Mapping[str, Revision] = MappingProxyType({})
    """Earlier revisions, each by the name of a class that only its builds have."""

    def system(self, resembles: str, name: str, **fields: Any) -> System:
        """Return this code base as a `System`.

        `resembles` is our protocol of the same paper, and `name` is what that paper calls it.
        """
        return System(
            f"{resembles}_java",
            f"the authors' {name}, in your build",
            self.version,
            self.command,
            self.connect,
            self.leads,
            installation=f"install Java, compile a clone of github.com/{self.repository} into its "
            f"bin folder, and set {self.variable} to the clone",
            options=Options,
            label=f"{name} (Java)",
            paper=PROTOCOLS.find(resembles).paper,
            resembles=resembles,
            refusal=self.refusal,
            restarts=False,
            settings=_SETTINGS,
            **fields,
        )

    def version(self, options: Options) -> str:
        """Return a digest of the classes, and the version of Java."""
        build = self._build_folder(options)
        revision = self._revision(options)
        path = class_file(build, options.main_class or revision.main_class)
        if not path.is_file():
            raise ValueError(f"{path} was not found")
        revision.check(build)
        classes = b"".join(file.read_bytes() for file in sorted((build / "bin").rglob("*.class")))
        # Only this spelling of the flag works in all versions.
        output = subprocess.check_output(["java", "-version"], stderr=subprocess.STDOUT, text=True)  # noqa: S607 - wherever it is installed.
        match = re.search(r'version "(.*?)"', output)
        java_version = match[1] if match else "?"
        return f"build {hashlib.sha256(classes).hexdigest()[:8]}, Java {java_version}"

    def refusal(self, config: WorkloadConfig, options: Options, is_local: bool) -> str:
        """Return why it cannot run with these settings, or ""."""
        if is_local and not options.listen_on_all:
            return (
                f"{self.repository} listens on all interfaces, without authentication; use a test "
                "bed, or allow it with protocol_options=listen_on_all=true"
            )
        # JPaxos never replies to an empty request.
        return "" if config.request_bytes else "request_bytes must be at least 1"

    def command(self, deployment: Deployment, host: Host) -> list[str]:
        """Write the files of a replica, and return the command that starts it."""
        options = deployment.options
        lines = [f"{name}={value}" for name, value in _properties(deployment).items()]
        lines += options.properties.split(",")  # They come last, and so override ours.
        (host.folder / "paxos.properties").write_text("\n".join(lines))
        revision = self._revision(options)
        (host.folder / revision.logging_file).write_text(revision.logging)
        build = self._build_folder(options)
        return [
            "java",
            "-XX:-UsePerfData",  # A killed JVM would leave its file of statistics behind.
            f"-D{revision.logging_property}={revision.logging_file}",
            "-cp",
            os.pathsep.join((f"{build}/bin", f"{build}/lib/*")),
            options.main_class or revision.main_class,
            str(host.number),
        ]

    async def connect(self, deployment: Deployment, host: Host) -> Client:
        """Return a client with a new id."""
        reader, writer = await asyncio.open_connection(host.ip, host.client_port)
        try:
            writer.write(_NEW_CLIENT)
            (client,) = _CLIENT_ID.unpack(await reader.readexactly(_CLIENT_ID.size))
        except BaseException:  # Also a timeout, which cancels this task.
            writer.close()
            raise
        return Client(reader, writer, client, self._revision(deployment.options).prefixes_size)

    async def leads(self, deployment: Deployment, host: Host) -> int | None:
        """Return the last view that a replica has prepared. It does not log when it steps down."""
        views = re.findall(self._revision(deployment.options).prepared, host.log.read_bytes())
        return int(views[-1]) if views else None

    def _revision(self, options: Options) -> Revision:
        with suppress(ValueError):  # Clients of the newest revision need no build on their node.
            for name, revision in self.older.items():
                if class_file(self._build_folder(options), name).is_file():
                    return revision
        return self.newest

    def _build_folder(self, options: Options) -> Path:
        if not (build := options.build or os.getenv(self.variable)):
            raise ValueError(f"{self.variable} is not set")
        path = expand_home(build)
        if not path.is_absolute():
            raise ValueError(f"the build path must be absolute, not {build}")
        return path


def _properties(deployment: Deployment) -> Mapping[str, str | int]:
    """Return the settings of a run by their names in Java. Only S-Paxos reads the last one."""
    config = deployment.config
    return {
        **{
            f"process.{host.number}": f"{host.ip}:{host.peer_port}:{host.client_port}"
            for host in deployment.hosts
        },
        "CrashModel": "CrashStop",
        "WindowSize": config.window,
        "BatchSize": config.batch_bytes_max,
        "MaxBatchDelay": round(config.batch_delay_ms),
        "FDSendTimeout": max(1, round(config.heartbeat_interval_ms)),
        "FDSuspectTimeout": round(config.suspect_timeout_ms),
        # In JPaxos, these two batch the requests that a follower forwards to the leader.
        "replica.ForwardMaxBatchSize": config.dissemination_batch_bytes_max,
        "replica.ForwardMaxBatchDelay": round(config.dissemination_batch_delay_ms),
        # With 0, the thread that sends acknowledgements would never sleep.
        "replica.ClientBatchAckTimeout": max(1, round(config.ack_delay_ms)),
    }


class Client:
    """A client of one replica. It never retransmits: a new connection is a new client."""

    def __init__(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        client: int,
        prefixes_size: bool,
    ) -> None:
        self._reader = reader
        self._writer = writer
        self._client = client
        self._sequence = 0
        self._prefixes_size = prefixes_size

    async def perform(self, operation: Operation) -> None:
        """Send the value of an operation as a request, and wait for its reply."""
        self._sequence += 1
        request_head = _REQUEST_HEAD.pack(self._client, self._sequence, len(operation.value))
        request = request_head + operation.value
        prefix = _INT.pack(len(request)) if self._prefixes_size else b""
        self._writer.write(_REQUEST_TAG + prefix + request)
        head = await self._reader.readexactly(_STATUS_AND_SIZE.size)
        status, size = _STATUS_AND_SIZE.unpack(head)
        reply = await self._reader.readexactly(size)
        if status != _OK:  # JPaxos also turns away clients whose requests it will still execute.
            raise ConnectionError(f"the replica replied with status {status}")
        client_and_sequence = request[: _REQUEST_HEAD.size - _INT.size]
        if not reply.startswith(client_and_sequence):
            raise ValueError(f"client {self._client} received the reply to another request")

    def close(self) -> None:
        """Close the connection."""
        self._writer.close()
