"""Counts the instructions per request of each checkout. Run it by hand; it needs Valgrind.

    python -m tests.benchmarks.instructions CHECKOUT... [--protocol multipaxos] [--clients 100]

The actors of `paxoscope bench` run in virtual time, at about `--rate` requests/s. Valgrind then
replays the input of each actor, and counts what it executes after the warm-up. Counts are
repeatable on a busy machine. They omit sockets and the event loop, so they overstate an overhead.
"""

import argparse
import asyncio
import gc
import os
import pickle
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from operator import getitem
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import msgspec

from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from tests.support.loopback import LOOPBACK, System

WARMUP_S, DURATION_S = 1.0, 1.0

Event = tuple[float, NodeId | None, Any]
"""The time, with a sender and its frame, or with None and the name of a timer."""

_now = [0.0]


def main() -> None:
    """Print a line per checkout and actor, with the ratio to the first checkout."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkouts", type=Path, nargs="+")
    parser.add_argument("--protocol", default="multipaxos")
    parser.add_argument("--clients", type=int, default=100)
    parser.add_argument("--rate", type=float, default=10_000)
    parser.add_argument("--host", type=int, default=0, help="0 is the leader, with the clients")
    parser.add_argument("--step", choices=("record", "replay"), help="act as a worker")
    options = parser.parse_args()
    if options.step:
        config = WorkloadConfig(
            protocol=options.protocol,
            clients=options.clients,
            service="null",
            request_bytes=20,
            window=10,
            dissemination_window=2,
        )
        clock: Any = partial(getitem, _now, 0)  # Like the real one, it runs no bytecode.
        time.monotonic = clock
        if options.step == "record":
            asyncio.run(_record(config, options.rate))
        else:
            asyncio.run(_replay(config, options.host))
        return
    baseline: dict[str, float] = {}
    for checkout in options.checkouts:
        for actor, count in _count(checkout).items():
            ratio = count / baseline.setdefault(actor, count)
            print(f"{checkout!s:30} {actor:16} {count:9,.0f} {ratio:.3f}", flush=True)


def _count(checkout: Path) -> dict[str, float]:
    """Return the instructions per request of each actor."""
    worker = [sys.executable, "-P", __file__, *sys.argv[1:], "--step"]
    valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--log-file=log"]
    repeatable = {"PYTHONHASHSEED": "0", "OPENBLAS_NUM_THREADS": "1"}
    environment = os.environ | repeatable | {"PYTHONPATH": str(checkout.absolute())}
    with TemporaryDirectory() as folder:
        run = partial(subprocess.check_output, cwd=folder, env=environment, text=True)
        requests = int(run([*worker, "record"]))
        rows = [line.split("\t") for line in run([*valgrind, *worker, "replay"]).splitlines()]
    return {actor: int(count) / requests for actor, count in rows}


class _Actor:
    """The runner of an actor, with its messages and timers in memory."""

    def __init__(self, runner: Any) -> None:
        self.runner = runner
        self.sent: defaultdict[NodeId, list[bytes]] = defaultdict(list)
        runner.send = lambda to, encoded, _apart: self.sent[to].extend(encoded)
        runner._set_timer = lambda timer: runner._timers.update({timer.name: timer.at})
        runner.start()

    def handle(self, events: Sequence[Event]) -> None:
        for _now[0], sender, content in events:
            if sender is None:
                self.runner._expire(content)
            else:
                self.runner.received(sender, *self.runner.transport.decoder.decode(content))
        assert not self.runner.failed.done(), self.runner.failed.result()


async def _start(config: WorkloadConfig) -> dict[NodeId, _Actor]:
    nodes = System(config).nodes
    for node in nodes.values():
        await node.listen(LOOPBACK)
    return {address: _Actor(node._runner) for address, node in nodes.items()}


async def _record(config: WorkloadConfig, rate_rps: float) -> None:
    """Store the input of each actor, and print the number of requests after the warm-up."""
    actors = await _start(config)
    pools = [actor.runner._node for at, actor in actors.items() if at.role == "client_actor"]
    inputs: dict[NodeId, tuple[list[Event], list[Event]]] = {at: ([], []) for at in actors}
    completed = [0, 0]  # At the end of the warm-up and of the run.
    for part, end_s in enumerate((WARMUP_S, WARMUP_S + DURATION_S)):
        while _now[0] < end_s:
            for address, actor in actors.items():
                events = _take_events(address, actors)
                actor.handle(events)
                inputs[address][part].extend(events)
            completed[part] = sum(pool.counts()["completed"] for pool in pools)
            _now[0] = max(_now[0] + 1e-5, completed[part] / rate_rps)
    _store(inputs)
    print(completed[1] - completed[0])


def _take_events(address: NodeId, actors: dict[NodeId, _Actor]) -> list[Event]:
    now, timers = _now[0], actors[address].runner._timers
    events: list[Event] = [(now, None, name) for name, at in timers.items() if at <= now]
    for sender, actor in actors.items():
        if encoded := actor.sent.pop(address, None):
            events.append((now, sender, msgspec.msgpack.encode([*map(msgspec.Raw, encoded)])))
    return events


async def _replay(config: WorkloadConfig, host: int) -> None:
    """Print the instructions of each actor with the number `host`."""
    actors, inputs = await _start(config), _load()
    gc.freeze()
    for address, (warmup, window) in inputs.items():
        if address.number == host:
            actors[address].handle(warmup)
            before = _instructions_so_far()
            actors[address].handle(window)
            print(address, _instructions_so_far() - before, sep="\t", flush=True)


def _store(inputs: object) -> None:
    Path("inputs").write_bytes(pickle.dumps(inputs))


def _load() -> Any:
    return pickle.loads(Path("inputs").read_bytes())  # noqa: S301 - `_store` wrote it.


def _instructions_so_far() -> int:
    """Fork a child that exits at once. Valgrind reports the count that it has inherited."""
    if not (child := os.fork()):
        os._exit(0)
    os.waitpid(child, 0)
    return int(Path(f"cachegrind.out.{child}").read_text().split()[-1])


if __name__ == "__main__":
    main()
