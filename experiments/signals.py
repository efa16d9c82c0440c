"""Turns the signals that end a command into exceptions, so that the command can clean up.

Ctrl-C (SIGINT) raises KeyboardInterrupt. SIGTERM, and the SIGHUP of a closed terminal, raise its
subclass Terminated. Context managers ignore or delay these signals for a block, and `run_async`
passes them on to a coroutine as a cancellation.
"""

import asyncio
import signal
import threading
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from types import FrameType
from typing import Any, NoReturn

from experiments.errors import ConnectionFailed, Interrupted, Terminated

_Handler = Callable[[int, FrameType | None], Any] | int | None


@contextmanager
def _handled_by(on_interrupt: _Handler, on_termination: _Handler) -> Iterator[None]:
    """Set the handlers of SIGINT, and of SIGTERM and SIGHUP, for a block.

    A signal that is ignored stays so. In any thread but the main one, nothing changes.
    """
    handlers = {
        signal.SIGINT: on_interrupt,
        signal.SIGTERM: on_termination,
        signal.SIGHUP: on_termination,
    }
    former_handlers = {}
    if threading.current_thread() is threading.main_thread():
        former_handlers = {
            signal_number: signal.getsignal(signal_number) for signal_number in handlers
        }
    for signal_number, former_handler in former_handlers.items():
        if former_handler != signal.SIG_IGN:
            signal.signal(signal_number, handlers[signal_number])
    try:
        yield
    finally:
        for signal_number, former_handler in former_handlers.items():
            signal.signal(signal_number, former_handler)


def signals_as_exceptions() -> AbstractContextManager[None]:
    """Raise KeyboardInterrupt on Ctrl-C, and Terminated on SIGTERM and SIGHUP, in a block."""
    # With Python's own handler, asyncio cancels its main task on Ctrl-C, so that it can clean up.
    return _handled_by(signal.default_int_handler, _raise_for_signal)


def signals_ignored() -> AbstractContextManager[None]:
    """Ignore Ctrl-C, SIGTERM and SIGHUP in a block, also in processes that it starts."""
    return _handled_by(signal.SIG_IGN, signal.SIG_IGN)


@contextmanager
def signals_deferred() -> Iterator[None]:
    """Delay KeyboardInterrupt and Terminated until the block has ended."""
    received: list[int] = []

    def defer(number: int, _: object) -> None:
        received.append(number)

    try:
        with _handled_by(defer, defer):
            yield
    finally:
        if received:  # Also if the body has failed.
            _raise_for_signal(received[-1])


@contextmanager
def with_hint(hint: Callable[[], str]) -> Iterator[None]:
    """Append `hint()`, which says how to resume, to the message of whatever stops a block.

    That covers KeyboardInterrupt, Terminated, ConnectionFailed and OSError.
    """
    try:
        yield
    except KeyboardInterrupt as interruption:
        error_class = Terminated if isinstance(interruption, Terminated) else Interrupted
        raise error_class(hint()) from interruption
    except ConnectionFailed as error:
        raise ConnectionFailed(f"{error}; {hint()}") from error
    except OSError as error:  # A full disk, or a folder that was removed.
        reason = error.strerror or str(error)
        raise OSError(error.errno, f"{reason}; {hint()}", error.filename) from error


def run_async[T](work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine in an event loop of its own, also in a notebook, which has one already.

    Signals cancel it, so that it can clean up. Then they raise their exceptions.
    """
    # Hands `cancel` to the calling thread, if the coroutine runs in another one.
    cancel_function: Future[Callable[..., None]] = Future()

    async def run_cancellably() -> T:
        loop = asyncio.get_running_loop()
        task = asyncio.current_task()
        assert task is not None, "this is a task"

        def cancel(*_: object) -> None:
            task.cancel()
            loop.call_soon_threadsafe(lambda: None)  # Wakes the loop.

        cancel_function.set_result(cancel)

        # The Ctrl-C handler stays, because asyncio's handler already cancels the task.
        with _handled_by(signal.getsignal(signal.SIGINT), cancel):
            try:
                return await work
            finally:
                # A signal counts, even if the work has ended before it acted.
                if task.cancelling():
                    raise asyncio.CancelledError

    try:
        if not _has_running_loop():
            return asyncio.run(run_cancellably())
        with ThreadPoolExecutor(1) as thread:  # A thread can run only one event loop.
            result = thread.submit(asyncio.run, run_cancellably())
            try:
                return result.result()
            except KeyboardInterrupt:  # Only this thread receives signals.
                cancel_work = cancel_function.result()
                cancel_work()
                raise
    except asyncio.CancelledError as end:
        raise Terminated from end


def _has_running_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _raise_for_signal(number: int, _: object = None) -> NoReturn:
    raise KeyboardInterrupt if number == signal.SIGINT else Terminated
