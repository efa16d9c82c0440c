"""Keeps a user's files, such as `signal.py`, from being imported in place of other modules.

Python searches the current folder first under `-m` and `-c`, and `multiprocessing` starts its
processes with `-c`. This module runs before that is fixed, so it imports only what Python has
already loaded.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from types import ModuleType

OWN_FOLDER = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
"""The folder that holds Paxoscope's packages."""

_STANDARD_LIBRARY = os.path.dirname(os.__file__)

OWN_SEARCH_PATH = (_STANDARD_LIBRARY, os.path.join(_STANDARD_LIBRARY, "lib-dynload"), OWN_FOLDER)
"""Paxoscope's folder follows the standard library, because users may work in a checkout."""


def search_current_folder_last() -> None:
    """Move the current folder from the start of `sys.path` to its end."""
    with suppress(OSError):  # The folder was deleted.
        if sys.path[0] == os.getcwd():
            folder = sys.path.pop(0)
            if folder == OWN_FOLDER:  # A job or a bundle runs its own code, not the installed one.
                sys.path[:0] = OWN_SEARCH_PATH
            else:
                sys.path.append(folder)


@contextmanager
def without_users_code() -> Iterator[None]:
    """Keep `multiprocessing` processes started in this block from importing users' code.

    They find the standard library and Paxoscope before modules of the same name in a user's folder.
    And they do not import the user's main program, which would start runs of its own.
    """
    program = sys.modules["__main__"]
    path = sys.path
    safe_path = os.environ.get("PYTHONSAFEPATH", "")
    sys.modules["__main__"] = ModuleType("__main__")
    sys.path = [*OWN_SEARCH_PATH, *path]
    os.environ["PYTHONSAFEPATH"] = "1"  # It applies until a process has received `sys.path`.
    try:
        yield
    finally:
        sys.modules["__main__"] = program
        sys.path = path
        os.environ["PYTHONSAFEPATH"] = safe_path
        if not safe_path:
            del os.environ["PYTHONSAFEPATH"]
