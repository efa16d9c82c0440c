"""How this process handles Ctrl-C, SIGTERM and a closed terminal."""

import asyncio
import gc
import signal
from collections.abc import Iterator
from typing import Any

import pytest
import ray
from ray.exceptions import RayError

from actors.cluster.actor_group import ActorGroup
from actors.cluster.errors import ClusterError
from experiments import signals
from experiments.errors import Terminated
from experiments.runner.on_ray import ray_connection, ray_pool
from experiments.runner.on_ray.ray_pool import RayWorkerPool


@pytest.fixture(autouse=True)
def before() -> Iterator[Any]:
    """Return the handler of SIGTERM before the test, and restore it.

    `nohup` would let the tests ignore SIGHUP.
    """
    former = {each: signal.getsignal(each) for each in (signal.SIGTERM, signal.SIGHUP)}
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield former[signal.SIGTERM]
    for number, handler in former.items():
        signal.signal(number, handler)


@pytest.mark.parametrize(
    ("number", "raised"),
    [
        (signal.SIGINT, KeyboardInterrupt),
        (signal.SIGTERM, Terminated),
        (signal.SIGHUP, Terminated),
    ],
)
def test_signals_are_raised_at_once_or_afterwards_or_ignored(
    before: Any, number: signal.Signals, raised: type[BaseException]
) -> None:
    with pytest.raises(raised), signals.signals_as_exceptions():
        signal.raise_signal(number)
    done = []

    def work() -> None:
        with signals.signals_deferred():
            signal.raise_signal(number)
            done.append("all of it")

    with pytest.raises(raised):
        work()
    assert done == ["all of it"]
    with signals.signals_ignored():
        signal.raise_signal(number)
    assert signal.getsignal(signal.SIGTERM) == before


@pytest.mark.system
@pytest.mark.parametrize(
    ("number", "raised"), [(signal.SIGINT, KeyboardInterrupt), (signal.SIGTERM, Terminated)]
)
@pytest.mark.sampled(every=2)
def test_a_signal_in_any_task_cancels_the_main_one_which_cleans_up(
    number: signal.Signals, raised: type[BaseException], caplog: pytest.LogCaptureFixture
) -> None:
    """An exception in another task would be printed with its stack trace."""
    steps = []

    async def receive_signal() -> None:
        signal.raise_signal(number)
        await asyncio.Event().wait()

    async def work() -> None:
        try:
            await asyncio.gather(receive_signal())
        finally:
            steps.append("cleaned up")

    gc.collect()  # What earlier tests have left may log errors, too.
    caplog.clear()
    with pytest.raises(raised) as caught, signals.signals_as_exceptions():
        signals.run_async(work())
    assert caught.type is raised
    gc.collect()
    assert (steps, caplog.text) == (["cleaned up"], "")


@pytest.mark.parametrize(
    ("number", "raised"), [(signal.SIGINT, KeyboardInterrupt), (signal.SIGTERM, Terminated)]
)
@pytest.mark.parametrize("fails", [False, True])
def test_a_signal_is_not_lost_if_the_work_ends_or_fails_before_it_is_cancelled(
    number: signal.Signals, raised: type[BaseException], fails: bool
) -> None:
    """Otherwise a sweep would go on with its next run."""

    async def work() -> None:
        async with ActorGroup().run_supervised():
            signal.raise_signal(number)
            if fails:
                raise ClusterError("replica-0 died")

    with pytest.raises(raised), signals.signals_as_exceptions():
        signals.run_async(work())


def test_ctrl_c_has_the_handler_with_which_asyncio_cancels_its_main_task() -> None:
    with signals.signals_as_exceptions():
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler


def test_a_signal_that_is_ignored_stays_ignored() -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    for handled in (signals.signals_as_exceptions, signals.signals_deferred):
        with handled():
            signal.raise_signal(signal.SIGTERM)


@pytest.mark.parametrize(
    "at_cancel",
    [RuntimeError("the GCS is gone"), RayError("the GCS is gone"), KeyboardInterrupt()],
    ids=["gone", "gone for tasks", "a second Ctrl-C"],
)
def test_ctrl_c_disconnects_from_ray_even_if_tasks_cannot_be_cancelled(
    at_cancel: BaseException, monkeypatch: pytest.MonkeyPatch
) -> None:
    left = []

    def fail(*_: object, **__: object) -> None:
        raise at_cancel

    def press_ctrl_c() -> None:
        with RayWorkerPool("head:6379") as tasks:
            tasks._running.add(object())
            raise KeyboardInterrupt

    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "cancel", fail)
    monkeypatch.setattr(ray, "shutdown", lambda: left.append("Ray"))
    monkeypatch.setattr(ray_pool, "_count_cores", lambda: 1)
    monkeypatch.setattr(ray_pool.NodeLease, "acquire", lambda *_: {})
    monkeypatch.setattr(ray_pool.ray_nodes, "is_ray_gone", lambda: False)
    monkeypatch.setattr(ray_connection, "_connect", lambda *_: None)
    with pytest.raises(KeyboardInterrupt):
        press_ctrl_c()
    assert left == ["Ray"]
