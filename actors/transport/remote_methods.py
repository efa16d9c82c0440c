"""Calls the methods of Ray actors so that mypy checks them, although Ray types handles as Any."""

from collections.abc import Awaitable, Callable
from typing import Any, Concatenate, cast

import ray

type ActorMethod[**P, T] = Callable[Concatenate[Any, P], Awaitable[T]]
"""An async method of an actor's plain class, such as `ReplicaActor.read_back`."""


def start_call[**P, T](
    handle: Any, method: ActorMethod[P, T], *args: P.args, **kwargs: P.kwargs
) -> ray.ObjectRef[T]:
    """Do `handle.method.remote(...)`, so that mypy checks the arguments and the result.

    The actor runs its own method of that name, which may be an override.
    """
    call: ray.ObjectRef[T] = getattr(handle, method.__name__).remote(*args, **kwargs)
    return call


def unrecorded[**P, T](method: ActorMethod[P, T]) -> ActorMethod[P, T]:
    """Keep Ray from recording each call of a method for its dashboard, which is a load itself."""
    return cast(ActorMethod[P, T], ray.method(enable_task_events=False)(method))
