"""Keeps the dashboard's token in a file that only its user can read.

All dashboards of a user share one token, so links and open tabs survive a restart.
"""

import fcntl
import os
import re
import secrets
import stat
from pathlib import Path

from platformdirs import user_state_path

from experiments.errors import InputError

_TOKEN_BYTES = 24


def path() -> Path:
    """Return the path of the token file."""
    return user_state_path("paxoscope") / "dashboard-token"


def shown_path() -> str:
    """Return the path of the token file, with `~` in place of the home folder."""
    home = os.path.expanduser("~")
    return str("~" / path().relative_to(home) if path().is_relative_to(home) else path())


def read_or_create() -> str:
    """Return the user's token, and create it on first use.

    Raise InputError if the file cannot be used, or if another user may know its content.
    """
    try:
        path().parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        descriptor = os.open(path(), os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        with open(descriptor, "r+b") as file:
            _check_is_private(os.fstat(descriptor))
            fcntl.flock(file, fcntl.LOCK_EX)  # Two dashboards may start at the same time.
            token = file.read().strip()
            if not token:
                token = secrets.token_hex(_TOKEN_BYTES).encode()
                file.write(token + b"\n")
    except OSError as error:
        raise InputError(
            f"{path()}: cannot keep the dashboard's token there: {error.strerror}; "
            "set XDG_STATE_HOME to a folder of your own"
        ) from error
    if not re.fullmatch(rb"[0-9a-f]{%d}" % (2 * _TOKEN_BYTES), token):
        raise InputError(f"{path()}: not a token; delete the file to get a new one")
    return token.decode()


def _check_is_private(status: os.stat_result) -> None:
    """Check the open file rather than its path, which others may replace in a shared folder."""
    if status.st_uid != os.geteuid() or status.st_mode & (stat.S_IRWXG | stat.S_IRWXO):
        raise InputError(
            f"{path()}: other users have access to this token; delete the file to get a new one, "
            "or set XDG_STATE_HOME to a folder of your own"
        )
