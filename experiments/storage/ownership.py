"""Keeps results that are written under sudo writable for the user who ran sudo.

A test bed needs root. If root owned `results` afterwards, the user's next run would fail.
"""

import os
import stat
from contextlib import ExitStack, suppress
from pathlib import Path


def give_to_sudo_user(path: Path) -> None:
    """Under sudo, make the invoking user the owner of a new file or folder.

    This applies only in that user's folders, and in world-writable ones such as /tmp. A file with
    content or with a second name is not new, and keeps its owner.
    """
    user, group = os.getenv("SUDO_UID", ""), os.getenv("SUDO_GID", "")
    if os.geteuid() != 0 or not (user.isdecimal() and group.isdecimal()):
        return
    # Some file systems cannot change owners. The results matter more.
    with suppress(OSError), ExitStack() as stack:
        # With descriptors, nobody can swap a path between the check and the change.
        parent = os.open(path.parent, os.O_RDONLY | os.O_DIRECTORY)
        stack.callback(os.close, parent)
        entry = os.open(path.name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent)
        stack.callback(os.close, entry)
        folder = os.fstat(parent)
        if (folder.st_uid == int(user) or folder.st_mode & stat.S_IWOTH) and _is_new(entry):
            os.fchown(entry, int(user), int(group))


def _is_new(descriptor: int) -> bool:
    status = os.fstat(descriptor)
    if status.st_uid != 0:
        return False
    if stat.S_ISDIR(status.st_mode):
        return not os.listdir(descriptor)
    return stat.S_ISREG(status.st_mode) and status.st_nlink == 1 and status.st_size == 0
