"""Finds the job API of the cluster that `paxoscope run` would use, if its head is this machine.

`find_cluster` names Ray's control plane, but jobs go through Ray's dashboard. The command line of
the dashboard's process has both addresses. This module does not import Ray.
"""

import os
import socket
from collections.abc import Iterator
from contextlib import suppress

import psutil

from actors.operating_system import skipping_unreadable_process
from experiments.runner.on_ray.ray_address import AUTO, find_cluster

_DASHBOARD_PROGRAM = "/ray/dashboard/dashboard.py"

_LOOPBACK = "127.0.0.1"

_ALL_INTERFACES = ("0.0.0.0", "::")  # noqa: S104 # Nothing listens there.


def find_job_address() -> str | None:
    """Return an address such as http://HEAD:8265, or None unless exactly one head matches."""
    cluster = find_cluster(None)
    if cluster is None:
        return None
    wanted = os.environ.get("RAY_ADDRESS", AUTO) if cluster == AUTO else cluster
    found = {
        _address_of(options)
        for options in _dashboard_options()
        if wanted == AUTO or _is_same_server(wanted, options["--gcs-address"])
    }
    return found.pop() if len(found) == 1 else None


def _dashboard_options() -> Iterator[dict[str, str]]:
    """Yield the options of this user's Ray dashboards. Another user's must not get our token."""
    for process in psutil.process_iter():
        with skipping_unreadable_process():
            words = process.cmdline()
            is_dashboard = any(word.endswith(_DASHBOARD_PROGRAM) for word in words)
            if is_dashboard and process.uids().real == os.getuid():
                options = dict(word.split("=", 1) for word in words if "=" in word)
                if options.keys() >= {"--host", "--port", "--gcs-address"}:
                    yield options


def _is_same_server(wanted: str, local: str) -> bool:
    """Return whether HOST:PORT names a server of this machine, which has the address `local`."""
    host, _, port = wanted.rpartition(":")
    local_host, _, local_port = local.rpartition(":")
    if port != local_port:
        return False
    with suppress(OSError, UnicodeError):
        host = socket.gethostbyname(host)
    return host in (local_host, _LOOPBACK)


def _address_of(options: dict[str, str]) -> str:
    host = options["--host"]
    if host in _ALL_INTERFACES:  # Unlike loopback, this address also works in a remote browser.
        host, _, _ = options["--gcs-address"].rpartition(":")
    elif ":" in host:
        host = f"[{host}]"
    return f"http://{host}:{options['--port']}"
