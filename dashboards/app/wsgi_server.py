"""Serves a web application with the WSGI server waitress, until a signal arrives."""

import errno
import logging
import os
import signal
import socket
from types import FrameType

import waitress  # type: ignore[import-untyped] # It publishes no type information.
from flask import Flask

from experiments.errors import InputError, Terminated

_THREADS = 8
"""Requests that are processed at the same time. A browser sends up to six."""

_LIMITS = {
    # The largest request holds a figure to export. Reading it takes up to 30 times its size.
    "max_request_body_size": 8 << 20,
    # Less than the usual limit of open files. More connections wait until another one is closed.
    # Idle connections are closed after `channel_timeout` seconds.
    "connection_limit": 500,
    "channel_timeout": 20,
    "cleanup_interval": 5,
}
"""Settings of waitress that limit the resources used by requests."""


def serve_requests(app: Flask, listening: socket.socket) -> None:
    """Answer the requests that arrive at `listening`, until a signal arrives."""
    # Waitress warns if requests wait for a thread, which is normal for browsers.
    logging.getLogger("waitress.queue").setLevel(logging.ERROR)
    server = waitress.create_server(
        app,
        sockets=[listening],
        threads=_THREADS,
        clear_untrusted_proxy_headers=False,  # They show that a request came through a proxy.
        **_LIMITS,
    )
    server.run()  # It swallows the exception of the signal handler.


def origin(host: str, listening: socket.socket) -> str:
    """Return the scheme, host and port of a server's address."""
    host_in_url = f"[{host}]" if ":" in host else host  # IPv6 addresses need brackets.
    return f"http://{host_in_url}:{listening.getsockname()[1]}"


def listen(host: str, port: int) -> socket.socket:
    """Return a listening socket. Port 0 selects a free port. Raise InputError."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        return socket.create_server((host, port), family=family)
    except OSError as error:
        # A failed look-up of the host name has a negative number, which `os.strerror` does not
        # know.
        reason = os.strerror(error.errno) if error.errno and error.errno > 0 else error.strerror
        hint = "; choose another --port" if error.errno == errno.EADDRINUSE else ""
        raise InputError(f"cannot serve at {host}, port {port}: {reason}{hint}") from error


def raise_on_signals() -> list[KeyboardInterrupt]:
    """Make Ctrl-C, SIGTERM and SIGHUP raise an exception. Return a list that records each one.

    Waitress swallows these exceptions, so the caller needs the list to raise the last one again.
    """
    raised: list[KeyboardInterrupt] = []

    def record_and_raise(number: int, _: FrameType | None) -> None:
        raised.append(KeyboardInterrupt() if number == signal.SIGINT else Terminated())
        raise raised[-1]

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, record_and_raise)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # It is ignored under `nohup`.
        signal.signal(signal.SIGHUP, record_and_raise)
    return raised
