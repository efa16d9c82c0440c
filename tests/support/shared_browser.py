"""One browser for consecutive files of tests. Its first page takes seconds to compile its scripts.

It cannot stay for the whole session, because no other test in its thread can run an event loop.
"""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from typing import Any

_running: list[Any] = []
_undo = ExitStack()


def start(launch: Callable[[], AbstractContextManager[Any]]) -> Any:
    """Return the browser, and launch it unless it is running."""
    if not _running:
        _running.append(_undo.enter_context(launch()))
        _undo.callback(_running.clear)
    return _running[0]


def stop() -> None:
    """End the browser, if it is running."""
    _undo.close()


def in_thread(function: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    """Call a function that runs an event loop, although the browser's loop may be running."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(function, *arguments, **named).result()
