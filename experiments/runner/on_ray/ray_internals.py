"""Holds every use of Ray's private API that a connection needs.

A later version of Ray may lack any of these names. So each is looked up when it is needed, and the
connection goes on without those that are missing. A function that changes something in Ray adds a
callback to `undo` that restores it.
"""

import os
import pkgutil
import secrets
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any

from ray.job_config import JobConfig

_CONSTANTS = "ray._private.ray_constants"
_NODE = "ray._private.node:Node"
_SERVICES = "ray._private.services"
_UTILS = "ray._private.utils"

_MISSING_API_ERRORS = (ImportError, AttributeError, TypeError)
"""What Python raises if a module, a name or a parameter is gone."""


def quiet_driver(undo: ExitStack) -> None:
    """Keep Ray from printing, uploading the current folder, auto-starting and handling SIGTERM."""
    # Ray prints a line when an actor dies, and has no public setting against that.
    _patch(undo, "ray._private.worker", "_worker_logs_enabled", False)
    # Under `uv run` Ray would upload the current folder and run the code in it.
    _patch(undo, _CONSTANTS, "RAY_ENABLE_UV_RUN_RUNTIME_ENV", False)
    # After a Ray client has lost its head, the next call would start a new Ray on this machine.
    _patch(undo, "ray._private.auto_init_hook", "enable_auto_connect", False)
    # Ray's handler of SIGTERM would end this process in the middle of `ray.init`.
    _patch(undo, _UTILS, "set_sigterm_handler", _do_nothing)


def lean_local_ray(undo: ExitStack) -> None:
    """Make a local Ray listen on the loopback interface only, and start only what a run needs."""
    # Anyone who reaches Ray can run code. Ray reads this variable when it is imported, here and in
    # each process that it starts.
    os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"
    _patch(undo, _CONSTANTS, "ENABLE_RAY_CLUSTER", False)
    # These serve dashboards, autoscaling and Ray's own log output. Nothing here uses them, and they
    # would take CPU from what is measured. Ray has no setting to leave them out.
    for process in ("start_api_server", "start_monitor", "start_log_monitor"):
        _patch(undo, _NODE, process, _do_nothing)
    # Ray waits for the agent of the dashboard, which starts faster without optional packages.
    _patch(undo, _UTILS, "get_dashboard_dependency_error", lambda: ImportError("no dashboard"))
    with suppress(*_MISSING_API_ERRORS):
        original = _import_by_name(f"{_UTILS}:set_kill_on_parent_death_linux")
        _patch(undo, _UTILS, original.__name__, partial(_end_with_parent, original))
    with suppress(*_MISSING_API_ERRORS):
        start_reaper = _import_by_name(f"{_SERVICES}:start_reaper")
        popen = _import_by_name(f"{_SERVICES}:ConsolePopen")
        _patch(undo, _SERVICES, "start_reaper", partial(_start_reaper, start_reaper, popen, undo))
    if has_token() is False:
        # Ray would write a new token into the home directory, which a container may not have.
        os.environ["RAY_AUTH_TOKEN"] = secrets.token_hex(32)
        reload_authentication()


def _end_with_parent(original: Callable[[], None]) -> None:
    """Let this Ray process end with its parent, but not by signals to the parent's group.

    `timeout` and a closed terminal send such signals. This command needs Ray to clean up.
    """
    os.setpgrp()
    original()


def _start_reaper(
    original: Callable[..., Any], popen: Callable[..., Any], undo: ExitStack, **options: Any
) -> Any:
    """Start Ray's reaper in a new process group, which Ray's later processes join.

    On macOS, the reaper kills its process group when the driver dies. Ray would move the driver
    into that group too. Under `make`, the terminal's Ctrl-C would then no longer reach the driver.
    """
    with ExitStack() as starting:
        _patch(starting, "os", "setpgrp", _do_nothing)
        _patch(starting, _SERVICES, "ConsolePopen", partial(popen, process_group=0))
        reaper = original(**options)
    _patch(undo, _SERVICES, "ConsolePopen", partial(popen, process_group=reaper.process.pid))
    return reaper


def job_config(code_folder: str) -> JobConfig:
    """Return the configuration of a job whose actors and tasks import the code in a folder."""
    # By default Ray searches the current folder first, which may contain anything. It skips that
    # folder only for jobs of Ray clients.
    with suppress(*_MISSING_API_ERRORS):
        return JobConfig(_client_job=True, _py_driver_sys_path=[code_folder])
    return JobConfig()


def find_cluster() -> str | None:
    """Return the address that "auto" stands for, or None if only `ray.init` can tell."""
    with suppress(*_MISSING_API_ERRORS):
        return str(_import_by_name(f"{_SERVICES}:get_ray_address_from_environment")("auto", None))
    return None


def channel_opener() -> Callable[[str], Any] | None:
    """Return the function that opens a gRPC channel with Ray's token and certificates, if any."""
    with suppress(*_MISSING_API_ERRORS):
        options = [("grpc.enable_http_proxy", 0)]  # As Ray does.
        return partial(
            _import_by_name("ray._private.grpc_utils:init_grpc_channel"), options=options
        )
    return None


def has_token() -> bool | None:
    """Return whether Ray finds an authentication token, or None if that is unknown."""
    with suppress(*_MISSING_API_ERRORS):
        return bool(_token_loader().has_token(ignore_auth_mode=True))
    return None


def authorization() -> str:
    """Return the HTTP header with the token that Ray would send, or "" if there is none.

    Raise Ray's AuthenticationError if the token cannot be read.
    """
    with suppress(*_MISSING_API_ERRORS):
        headers = _token_loader().get_token_for_http_header(ignore_auth_mode=True)
        return str(headers.get("authorization", ""))
    token = os.environ.get("RAY_AUTH_TOKEN")
    return f"Bearer {token}" if token else ""


def reload_authentication() -> None:
    """Make Ray read RAY_AUTH_MODE and the token again, which it otherwise does only once."""
    with suppress(*_MISSING_API_ERRORS):
        _import_by_name("ray._raylet:Config").initialize("")
    with suppress(*_MISSING_API_ERRORS):
        _token_loader().reset_cache()


@contextmanager
def restoring_environment(undo: ExitStack) -> Iterator[None]:
    """Let `undo` restore the environment variables that are changed in this block, also by Ray."""
    before = dict(os.environ)
    try:
        yield
    finally:
        changed = {name for name, _ in before.items() ^ os.environ.items()}
        undo.callback(_restore, {name: before.get(name) for name in changed})


def _restore(variables: Mapping[str, str | None]) -> None:
    for name, value in variables.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value
    reload_authentication()


def _patch(undo: ExitStack, owner_name: str, name: str, value: object) -> None:
    """Set an attribute of a module or class of Ray until `undo` closes, if it exists."""
    with suppress(*_MISSING_API_ERRORS):
        owner = _import_by_name(owner_name)
        undo.callback(setattr, owner, name, getattr(owner, name))
        setattr(owner, name, value)


def _token_loader() -> Any:
    return _import_by_name("ray._raylet:AuthenticationTokenLoader").instance()


def _import_by_name(name: str) -> Any:
    """Return the module "a.b", or the object "a.b:c" in it."""
    return pkgutil.resolve_name(name if ":" in name else f"{name}:")


def _do_nothing(*_: object, **__: object) -> None:
    pass
