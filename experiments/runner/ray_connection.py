"""The connection to Ray: to a running cluster, or to a local Ray that is started here."""

import errno
import logging
import os
import re
import secrets
import shutil
import signal
import socket
import tempfile
import warnings
from collections.abc import Callable, Collection
from contextlib import ExitStack, suppress
from typing import Any, Self

import grpc  # type: ignore[import-untyped] # No type information is published for it.
import psutil
import ray
import ray._private.worker as ray_worker
from ray._private import ray_constants, services
from ray._private import utils as ray_utils
from ray._private.grpc_utils import init_grpc_channel
from ray._private.node import Node
from ray._raylet import (  # type: ignore[attr-defined] # Compiled; its stub lacks them.
    AuthenticationTokenLoader,
    Config,
)
from ray.exceptions import AuthenticationError
from ray.job_config import JobConfig

from actors import operating_system
from actors.protocols.types import format_error
from experiments.errors import ConnectionFailed, InputError, RunFailed
from experiments.results import environment
from experiments.runner.signals import signals_deferred

CONNECT_TIMEOUT_S = 5.0

_ADDRESS = re.compile(r"(ray://)?([^\s/:@\[\]]+|\[[\da-fA-F:.]+\]):(\d{1,5})", re.ASCII)

TOKEN_HINT = "set RAY_AUTH_TOKEN to what `ray get-auth-token` shows on the head"  # noqa: S105 - no password.
"""What to do if a cluster denies access."""

FOLDER_PREFIX = "paxoscope-ray-"
"""How the folder of a local Ray is named where that for temporary files does not do."""

_FOLDERS = operating_system.SHORT_TEMPORARY_FOLDERS
"""Where such a folder may be. Names of Ray's sockets there are short enough for Linux."""

FOLDER_BYTES_MIN = 10_000_000
"""The free space that such a folder needs, for the logs of a short sweep."""

LOCAL_CPUS = 1024
"""Logical CPUs of a local Ray: enough for any number of actors."""


class RayConnection:
    """Connects to the Ray cluster at `address`, or to a new local Ray, while it is entered.

    Entering raises RunFailed if nothing answers, and InputError if the address is wrong or Ray
    denies access. If this process is connected already, that connection is used and left open.
    """

    def __init__(self, address: str | None = None) -> None:
        self._address = address
        self._is_open = False
        self._folder = ExitStack()

    def __enter__(self) -> Self:
        if ray.is_initialized():
            return self
        try:
            if self._address is None:
                _start_local_ray(self._folder)
            else:
                _connect(self._address)
            self._is_open = True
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
        return f"cannot connect to {where}: {' '.join(str(error).split()).removesuffix('.')}"

    def renew(self) -> None:
        """Start a local Ray that has died again; raises ConnectionFailed if that fails."""
        if self._address is not None or not self._is_open:
            raise ConnectionFailed("Ray has stopped answering")
        self.__exit__()
        try:
            self.__enter__()
        except RunFailed as failure:
            raise ConnectionFailed(str(failure)) from failure

    def __exit__(self, *_: object) -> None:
        if self._is_open:
            self._is_open = False
            self._shut_down()

    def _shut_down(self) -> None:
        # A signal in the middle of it could leave processes of Ray behind for a minute.
        with signals_deferred(), self._folder:
            ray.shutdown()


def _quiet_options() -> dict[str, Any]:
    """Return options of `ray.init`, without any output of Ray."""
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    # Ray warns of its own future defaults, which users of this command cannot change.
    os.environ.setdefault("RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO", "0")
    warnings.filterwarnings("ignore", category=FutureWarning, module="ray")
    # Ray prints a line when an actor dies, and has no public setting against that.
    ray_worker._worker_logs_enabled = False
    # Under `uv run` Ray would upload the current folder and run the code in it.
    ray_constants.RAY_ENABLE_UV_RUN_RUNTIME_ENV = False
    # Ray would handle SIGTERM itself, and end this process in the middle of the start.
    ray_utils.set_sigterm_handler = lambda _: None
    return {
        "log_to_driver": False,
        "logging_level": logging.ERROR,
        # Actors and tasks run the code of this process. By default Ray searches the current folder
        # first, where anything may lie. It leaves that out only for jobs of Ray clients.
        "job_config": JobConfig(_client_job=True, _py_driver_sys_path=[str(environment.ROOT)]),
    }


def _connect(address: str) -> None:
    """Connect to a cluster."""
    options = _quiet_options()
    if address == "auto":
        logging.getLogger("ray").setLevel(logging.ERROR)  # It lists other clusters.
        address = str(services.get_ray_address_from_environment(address, None))
    _check_reachable(address)
    if "://" in address:  # Actors of a Ray client run what is installed on the cluster.
        del options["job_config"]
    ray.init(address=address, **options)
    # Ray has installed a handler below Python's, which aborts.
    signal.signal(signal.SIGTERM, signal.getsignal(signal.SIGTERM))


def _start_local_ray(folder: ExitStack) -> None:
    """Start a local Ray, twice if needed: on a busy machine the first start may time out.

    The second one is in a `folder` of its own: that for temporary files may have too long a path,
    be full, or not be writable.
    """
    options = _quiet_options()
    # By default the workers of Ray have a low priority. Here their speed is measured.
    os.environ.setdefault("RAY_worker_niceness", "0")
    # Listen on the loopback interface only: anyone who reaches Ray can run code. Ray reads this
    # setting when it is imported, here and in each process that it starts.
    ray_constants.ENABLE_RAY_CLUSTER = False
    os.environ[ray_constants.ENABLE_RAY_CLUSTERS_ENV_VAR] = "0"
    # These serve dashboards, autoscaling and Ray's own log output. Nothing here uses them, and they
    # would take CPU from what is measured. Ray has no setting to leave them out.
    for process in ("start_api_server", "start_monitor", "start_log_monitor"):
        setattr(Node, process, lambda *_, **__: None)
    # Ray waits for the agent of the dashboard, which starts faster without optional packages.
    ray_utils.get_dashboard_dependency_error = lambda: ImportError("there is no dashboard")
    ray_utils.set_kill_on_parent_death_linux = _end_with_parent
    tokens = AuthenticationTokenLoader.instance()
    if not tokens.has_token(ignore_auth_mode=True):
        # Ray would write one into the home directory, which a container may not have.
        os.environ["RAY_AUTH_TOKEN"] = secrets.token_hex(32)
        tokens.reset_cache()
    before = psutil.Process().children(recursive=True)
    for is_last_try in (False, True):
        with signals_deferred():  # As above.
            try:
                ray.init(address="local", num_cpus=LOCAL_CPUS, include_dashboard=False, **options)
                return
            except Exception:
                _kill_children(before)
                if is_last_try:
                    raise
        # Everyone may write to the folder that Ray gets, so it is inside of the private one.
        options["_temp_dir"] = f"{folder.enter_context(_private_folder())}/ray"


def _kill_children(spared: Collection[psutil.Process]) -> None:
    """Kill the processes that this one has started, apart from some, and their process groups.

    The agents of a raylet that has died are no descendants any more, but still in its group.
    """
    for process in psutil.Process().children(recursive=True):
        if process not in spared:
            with suppress(psutil.NoSuchProcess, OSError):  # It may lead no group, or a dead one.
                process.kill()
                os.killpg(process.pid, signal.SIGKILL)


def _private_folder() -> "tempfile.TemporaryDirectory[str]":
    """Return a new folder that other users cannot enter. Raise OSError if all disks are full."""
    writable = [each for each in _FOLDERS if os.access(each, os.W_OK)]
    where = next(filter(_has_space, writable), None)
    if writable and where is None:
        # Ray itself would time out, and not say why.
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), writable[0])
    return tempfile.TemporaryDirectory(prefix=FOLDER_PREFIX, dir=where, ignore_cleanup_errors=True)


def _has_space(folder: str) -> bool:
    return shutil.disk_usage(folder).free >= FOLDER_BYTES_MIN


_kill_on_parent_death: Callable[[], None] = ray_utils.set_kill_on_parent_death_linux


def _end_with_parent() -> None:
    """Let this process of Ray end with its parent, but not by signals to the parent's group.

    `timeout` and a closed terminal send such signals. This command needs Ray to clean up.
    """
    os.setpgrp()
    _kill_on_parent_death()


def _check_reachable(address: str) -> None:
    """Raise ConnectionError if nothing listens there: Ray itself would try for minutes.

    Raises InputError if the address is malformed, if it is not Ray that answers, or if Ray denies
    access.
    """
    try:
        socket.create_connection(parse_address(address), CONNECT_TIMEOUT_S).close()
    except OSError as error:
        raise ConnectionError(f"nothing answers there: {format_error(error)}") from error
    _set_auth_mode("disabled")
    status = _probe(address)
    if status == grpc.StatusCode.UNAUTHENTICATED:
        _set_auth_mode("token")
        if not AuthenticationTokenLoader.instance().has_token(ignore_auth_mode=True):
            raise InputError(f"wants a token; {TOKEN_HINT}")
        status = _probe(address)
        if status == grpc.StatusCode.UNAUTHENTICATED:
            raise InputError(f"does not accept our token; {TOKEN_HINT}")
    if status in (grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.DEADLINE_EXCEEDED):
        raise InputError("another program than Ray answers there")


def parse_address(address: str) -> tuple[str, int]:
    """Return the host and the port of a cluster; raises InputError."""
    found = _ADDRESS.fullmatch(address)
    if not found or not 1 <= int(found[3]) <= 65535:
        right = "HOST:6379 or ray://HOST:10001, with a port from 1 to 65535"
        raise InputError(f"the address must be like {right}, not {address!r}")
    return found[2].strip("[]"), int(found[3])


def _set_auth_mode(mode: str) -> None:
    """Let Ray send its token or not ("token" or "disabled"), whatever RAY_AUTH_MODE was."""
    os.environ["RAY_AUTH_MODE"] = mode
    Config.initialize("")  # Ray has read it when it was imported.


def _probe(address: str) -> grpc.StatusCode:
    """Send an empty request that every Ray answers; return the status of the reply."""
    is_client = address.startswith("ray://")
    method = "RayletDriver/ClusterInfo" if is_client else "NodeInfoGcsService/CheckAlive"
    options = [("grpc.enable_http_proxy", 0)]  # As Ray does.
    with init_grpc_channel(address.removeprefix("ray://"), options) as channel:
        call = channel.unary_unary(f"/ray.rpc.{method}")
        try:
            call(b"", timeout=CONNECT_TIMEOUT_S, wait_for_ready=True)
        except grpc.RpcError as error:
            return error.code()
    return grpc.StatusCode.OK
