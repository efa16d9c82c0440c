"""The connection to Ray: to a running cluster, or to a local Ray that is started here.

A connection leaves the process as it found it: the environment, Ray's settings and log level, and a
connection that the user's program has made itself. For this, each function that changes something
registers the reverse with an `ExitStack` called `undo`.

An address is HOST:PORT, ray://HOST:PORT, or "auto", which lets Ray find a running cluster.
"""

import errno
import logging
import os
import re
import shutil
import signal
import socket
import tempfile
import threading
import warnings
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Self

import grpc  # type: ignore[import-untyped] # No type information is published for it.
import psutil
import ray
from ray.exceptions import AuthenticationError

from actors import operating_system
from actors.cluster import cluster_status, ray_nodes
from actors.protocols.types import format_error
from experiments.errors import ConnectionFailed, InputError, RunFailed
from experiments.runner.on_ray import ray_internals
from experiments.signals import signals_deferred
from experiments.storage import environment

CONNECT_TIMEOUT_S = 5.0

_ADDRESS = re.compile(
    r"(ray://)?(?P<host>[^\s/:@\[\]]+|\[[\da-fA-F:.]+\]):(?P<port>\d{1,5})", re.ASCII
)
"""HOST:PORT, perhaps after ray://. The host is a name, an IPv4 address, or IPv6 in brackets."""

TOKEN_HINT = "set RAY_AUTH_TOKEN to what `ray get-auth-token` shows on the head"  # noqa: S105 - no password.
"""What to do if a cluster denies access."""

FOLDER_PREFIX = "paxoscope-ray-"
"""The name prefix of a fallback folder, for a local Ray that cannot use its usual one."""

_FOLDERS = operating_system.SHORT_TEMPORARY_FOLDERS
"""Where a fallback folder may be. The paths of Ray's sockets there are short enough for Linux."""

FOLDER_BYTES_MIN = 10_000_000
"""The free space that a fallback folder needs, for the logs of a short sweep."""

LOCAL_CPUS = 1024
"""Logical CPUs of a local Ray: enough for any number of actors."""


class RayConnection:
    """Connects to the Ray cluster at `address`, or to a new local Ray, while it is entered.

    Entering raises RunFailed if nothing answers, and InputError if the address is wrong or Ray
    denies access. If this process is connected already, that connection is used and left open. Then
    `address` must be None or name the same cluster.
    """

    is_any_open = False
    """Whether Paxoscope, and not the user's program, has connected this process to Ray."""

    def __init__(self, address: str | None = None) -> None:
        self._address = address
        self._is_open = False
        self._undo = ExitStack()
        """Callbacks that restore what the connection has changed in this process."""

    def __enter__(self) -> Self:
        if ray.is_initialized():
            _check_same_cluster(self._address)
            return self
        try:
            with ray_internals.restoring_environment(self._undo), warnings.catch_warnings():
                # Ray warns of its own future defaults, which users of this command cannot change.
                warnings.filterwarnings("ignore", category=FutureWarning, module="ray")
                options = _quiet_options(self._undo)
                if self._address is None:
                    _start_local_ray(options, self._undo)
                else:
                    _connect(self._address, options)
            self._is_open = RayConnection.is_any_open = True
        except (ValueError, AuthenticationError) as error:  # InputError is a ValueError.
            raise InputError(self._cannot_connect(error)) from error
        except Exception as error:  # Ray has no type of its own for a start that takes too long.
            raise RunFailed(self._cannot_connect(error)) from error
        finally:
            if not self._is_open:
                self._shut_down()
        return self

    def _cannot_connect(self, error: Exception) -> str:
        where = "a local Ray" if self._address is None else self._address
        if where == "auto" and (given := os.environ.get("RAY_ADDRESS")):
            where = f"{given}, as RAY_ADDRESS says"
        in_one_line = " ".join(str(error).split()).removesuffix(".")
        return f"cannot connect to {where}: {in_one_line}"

    @property
    def is_own(self) -> bool:
        """Whether this connection has started a local Ray."""
        return self._address is None and self._is_open

    def renew(self) -> None:
        """Replace a local Ray that has died by a new one; raises ConnectionFailed if that fails."""
        if not self.is_own:
            raise ConnectionFailed("Ray has stopped answering")
        self.__exit__()
        try:
            self.__enter__()
        except RunFailed as failure:
            raise ConnectionFailed(str(failure)) from failure

    def __exit__(self, *_: object) -> None:
        if self._is_open:
            self._is_open = RayConnection.is_any_open = False
            self._shut_down()

    def _shut_down(self) -> None:
        # A signal during shutdown could leave Ray processes behind for a minute.
        with signals_deferred(), self._undo:
            ray.shutdown()


@contextmanager
def noticing_lost_head() -> Iterator[None]:
    """Raise ConnectionFailed in place of whatever a block raises after Ray is gone."""
    try:
        yield
    except ConnectionFailed:
        raise
    except Exception as error:  # A disconnected Ray client also raises plain `Exception`.
        if ray_nodes.is_ray_gone():
            raise ConnectionFailed("Ray has stopped answering") from error
        raise


def check_own_ray(address: str | None, needed: int) -> None:
    """Raise InputError if the program is connected to another Ray, or one with too few CPUs.

    A cluster with an autoscaler may still grow, so there each run checks the size later.
    """
    if RayConnection.is_any_open or not ray.is_initialized():
        return
    _check_same_cluster(address)
    cpus = ray.cluster_resources().get("CPU", 0)
    if cpus >= needed or cluster_status.autoscaler_report() is not None:
        return
    if address is None:
        remedy = "call ray.shutdown() first, so that Paxoscope starts its own Ray"
    else:
        remedy = "add nodes, or call ray.shutdown() and use the address local"
    raise InputError(
        f"a run needs {needed} CPUs, one per host and client actor, but the Ray that this program "
        f"is connected to has {cpus:g}; {remedy}, or use ray.init(num_cpus={needed})"
    )


def _check_same_cluster(address: str | None) -> None:
    """Raise InputError unless an address means the Ray that this process is connected to."""
    wanted = os.environ.get("RAY_ADDRESS", address) if address == "auto" else address
    if wanted is None or wanted == "auto":
        return
    current = ray.get_runtime_context().gcs_address
    host, port = parse_address(wanted)
    current_host, current_port = parse_address(current)
    if port != current_port or _resolve_host(host) != _resolve_host(current_host):
        raise InputError(
            f"cannot connect to {wanted}: this program is connected to the Ray at {current}; call "
            "ray.shutdown() first, or leave out the address to use that Ray"
        )


def _resolve_host(host: str) -> str:
    """Return the IP address of a host, or "localhost" if that is an address of this machine."""
    with suppress(OSError):
        host = socket.gethostbyname(host)
    local_addresses = {
        entry.address for interface in psutil.net_if_addrs().values() for entry in interface
    }
    return "localhost" if host in local_addresses else host


def _quiet_options(undo: ExitStack) -> dict[str, Any]:
    """Return options of `ray.init`, without any output of Ray."""
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    os.environ.setdefault("RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO", "0")  # Otherwise Ray warns.
    log = logging.getLogger("ray")
    undo.callback(log.setLevel, log.level)
    log.setLevel(logging.ERROR)  # Even before `ray.init`, it lists other clusters.
    # This logger has a level of its own, and would announce each reconnect of a Ray client.
    client_log = logging.getLogger("ray.util.client.logsclient")
    undo.callback(setattr, client_log, "disabled", client_log.disabled)
    client_log.disabled = True
    ray_internals.quiet_driver(undo)
    return {
        "log_to_driver": False,
        "logging_level": logging.ERROR,
        "job_config": ray_internals.job_config(str(environment.ROOT)),
    }


def _connect(address: str, options: dict[str, Any]) -> None:
    """Connect to a cluster."""
    if address == "auto":
        address = ray_internals.find_cluster() or address
    if address != "auto":
        _check_reachable(address)
    if "://" in address:  # Actors of a Ray client run what is installed on the cluster.
        del options["job_config"]
    # By default Ray refuses a head with Python 3.14.2 if this process has 3.14.8.
    os.environ.setdefault("RAY_DEFAULT_PYTHON_VERSION_MATCH_LEVEL", "minor")
    on_termination = signal.getsignal(signal.SIGTERM)
    ray.init(address=address, **options)
    if threading.current_thread() is threading.main_thread():
        # `ray.init` has installed a native handler that aborts the process. Restore ours.
        signal.signal(signal.SIGTERM, on_termination)


def _start_local_ray(options: dict[str, Any], undo: ExitStack) -> None:
    """Start a local Ray, and retry once: on a busy machine the first start may time out.

    The second try uses a fallback folder, because the usual folder for temporary files may be full,
    not be writable, or have too long a path.
    """
    # By default Ray's workers have a low priority. Here their speed is measured.
    os.environ.setdefault("RAY_worker_niceness", "0")
    ray_internals.lean_local_ray(undo)
    earlier_children = psutil.Process().children(recursive=True)
    for is_last_try in (False, True):
        with signals_deferred():  # A signal could leave Ray processes behind.
            try:
                ray.init(address="local", num_cpus=LOCAL_CPUS, include_dashboard=False, **options)
                return
            except Exception:
                _kill_children(earlier_children)
                if is_last_try:
                    raise
        # Ray lets every user write to its folder, so that folder goes inside of a private one.
        options["_temp_dir"] = f"{undo.enter_context(_private_folder())}/ray"


def _kill_children(spared: Collection[psutil.Process]) -> None:
    """Kill all descendants of this process except `spared`, and their process groups.

    If the raylet, Ray's daemon on a node, has died, its children are not our descendants. But they
    are still in its process group.
    """
    for process in psutil.Process().children(recursive=True):
        if process not in spared:
            with suppress(psutil.NoSuchProcess, OSError):  # It may lead no group, or a dead one.
                process.kill()
                os.killpg(process.pid, signal.SIGKILL)


def _private_folder() -> tempfile.TemporaryDirectory[str]:
    """Return a new folder that other users cannot enter. Raise OSError if all disks are full."""
    writable = [folder for folder in _FOLDERS if os.access(folder, os.W_OK)]
    parent = next(filter(_has_space, writable), None)
    if writable and parent is None:
        # Ray itself would time out, and not say why.
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), writable[0])
    return tempfile.TemporaryDirectory(prefix=FOLDER_PREFIX, dir=parent, ignore_cleanup_errors=True)


def _has_space(folder: str) -> bool:
    return shutil.disk_usage(folder).free >= FOLDER_BYTES_MIN


def _check_reachable(address: str) -> None:
    """Raise ConnectionError if nothing listens there: Ray itself would try for minutes.

    Raises InputError if the address is malformed, if it is not Ray that answers, or if Ray denies
    access.
    """
    try:
        socket.create_connection(parse_address(address), CONNECT_TIMEOUT_S).close()
    except OSError as error:
        raise ConnectionError(f"nothing answers there: {format_error(error)}") from error
    open_channel = ray_internals.channel_opener()  # Opens a gRPC channel as Ray does.
    if open_channel is None:
        return
    # Try without a token first, and with one only if Ray asks for it.
    status = _probe(open_channel, address, "disabled")
    if status == grpc.StatusCode.UNAUTHENTICATED:
        if ray_internals.has_token() is False:
            raise InputError(f"it requires a token; {TOKEN_HINT}")
        status = _probe(open_channel, address, "token")
        if status == grpc.StatusCode.UNAUTHENTICATED:
            raise InputError(f"it rejects this token; {TOKEN_HINT}")
    if status in (grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.DEADLINE_EXCEEDED):
        raise InputError("the server at that address is not Ray")


def parse_address(address: str) -> tuple[str, int]:
    """Return the host and the port of a cluster; raises InputError."""
    match = _ADDRESS.fullmatch(address)
    if not match or not 1 <= int(match["port"]) <= 65535:
        expected = "HOST:6379 or ray://HOST:10001, with a port from 1 to 65535"
        raise InputError(f"the address must look like {expected}, not {address!r}")
    return match["host"].strip("[]"), int(match["port"])


def _set_auth_mode(mode: str) -> None:
    """Let Ray send its token or not ("token" or "disabled"), whatever RAY_AUTH_MODE was."""
    os.environ["RAY_AUTH_MODE"] = mode
    ray_internals.reload_authentication()


def _probe(open_channel: Callable[[str], Any], address: str, auth_mode: str) -> grpc.StatusCode:
    """Send an empty request that every Ray answers; return the status of the reply."""
    _set_auth_mode(auth_mode)
    is_client = address.startswith("ray://")
    method = "RayletDriver/ClusterInfo" if is_client else "NodeInfoGcsService/CheckAlive"
    with open_channel(address.removeprefix("ray://")) as channel:
        call = channel.unary_unary(f"/ray.rpc.{method}")
        try:
            call(b"", timeout=CONNECT_TIMEOUT_S, wait_for_ready=True)
        except grpc.RpcError as error:
            return error.code()
    return grpc.StatusCode.OK
