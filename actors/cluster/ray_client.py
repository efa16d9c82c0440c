"""Makes Ray calls, whether the driver runs on a node of the cluster or is a remote *Ray client*.

A Ray client connects to an address ray://. It differs in how it waits for a call (`answer_of`), and
it cannot reach Ray's control plane itself (`call_on_cluster`).
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any

import ray
from ray.util.client import ray as client


def is_connected() -> bool:
    """Return whether this process is a Ray client."""
    return bool(client.is_connected())


def stays_connected() -> bool:
    """Return whether a Ray client still has its head. If it is reconnecting, await the outcome."""
    with suppress(Exception):  # A disconnected Ray client also raises plain `Exception`.
        ray.put(None)
    return is_connected()


async def answer_of[T](call: ray.ObjectRef[T]) -> T:
    """Wait for a call to an actor, and return its answer. The waiting may be cancelled."""
    if not is_connected():
        return await call
    # If the future of a Ray client is cancelled, it logs a traceback when the answer arrives. So
    # only a copy of that future is awaited.
    copy: Future[T] = Future()
    call.future().add_done_callback(partial(_copy_answer, copy))
    return await asyncio.wrap_future(copy)


def call_on_cluster[T](function: Callable[[], T]) -> T:
    """Call a function that needs Ray's control plane, which a Ray client cannot reach itself."""
    if not is_connected():
        return function()
    result: T = ray.get(ray.remote(num_cpus=0)(function).remote())
    return result


def _copy_answer(copy: Future[Any], answered: Future[Any]) -> None:
    """Give `copy` the result or the error of `answered`, unless `copy` was cancelled."""
    if not copy.set_running_or_notify_cancel():
        return
    error = answered.exception()
    if error is None:
        copy.set_result(answered.result())
    else:
        copy.set_exception(error)
