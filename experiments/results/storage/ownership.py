"""Keeps results that are written under sudo writable for the user who ran sudo.

A test bed needs root. If root owned `results` afterwards, the user's next run would fail.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path


def give_to_sudo_user(path: Path) -> None:
    """Under sudo, make the invoking user the owner of a new file or folder.

    This applies only in that user's folders, and in world-writable ones such as /tmp.
    """
    user, group = os.getenv("SUDO_UID", ""), os.getenv("SUDO_GID", "")
    if os.geteuid() != 0 or not (user.isdecimal() and group.isdecimal()):
        return
    with suppress(OSError):  # Some file systems cannot change owners. The results matter more.
        parent = path.parent.stat()
        if parent.st_uid == int(user) or parent.st_mode & stat.S_IWOTH:
            os.lchown(path, int(user), int(group))
