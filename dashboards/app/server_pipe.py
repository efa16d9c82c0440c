"""Ends a background command when its server ends, even if the server is killed.

The standard input of the command is a pipe into which the server never writes. The operating system
closes it when the server ends.
"""

import os
import signal
import time
from threading import Thread

STOP_S = 10.0
"""How long a command may take to end before it is killed."""

PROGRAM = f"import paxoscope, {__name__} as pipe; pipe.watch(); paxoscope.main()"
"""Python code that runs the command `paxoscope` until its standard input is closed."""


def watch() -> None:
    """Make this process end as soon as its standard input is closed."""
    Thread(target=_end_when_closed, daemon=True).start()


def _end_when_closed() -> None:
    # This blocks until the pipe is closed. A read of `sys.stdin` would hold a lock meanwhile,
    # which Python needs in order to exit.
    os.read(0, 1)
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(STOP_S)
    os.kill(os.getpid(), signal.SIGKILL)
