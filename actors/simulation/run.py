"""One run in virtual time, with the same nodes, host limits, faults and metrics as in real time.

`simulate_run` is the counterpart of `actors.cluster.cluster`, which runs real processes on Ray. It
lets the workload load the store, runs the clients (*the load*) and the faults, waits until all
replicas have caught up (*settle*), and then checks safety and collects the metrics. Metrics are
sampled in bins of `BIN_S` seconds. The simulator is called the `world`.
"""

import math
from collections.abc import Callable

import numpy as np

from actors.faults.schedule import LOAD_HAS_ENDED, EventRow, FaultSchedule
from actors.faults.tolerance import NEVER_RECOVERED, excess_of_crashes
from actors.host_limits.queue_overflow import queue_conflict
from actors.host_limits.timeouts import timeout_conflict
from actors.protocols.clients.client_pool import drain_timeout_s
from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.loading import loading_failure
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.nodes import read_back
from actors.protocols.types import NodeId, describe_error
from actors.protocols.verdict.history_verdict import HistoryVerdict
from actors.protocols.verdict.run_verdict import histories_of
from actors.protocols.verdict.safety_check import join_problems, most_advanced
from actors.runtime.metrics import BIN_S, EnoughRule, RunMetrics, end_of_bin_s
from actors.services.registry import SERVICES
from actors.simulation.fault_injector import FaultInjector
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.simulator import gc_disabled
from actors.simulation.system import System

SETTLE_S = 60.0
"""Virtual time that a system has to answer and execute all requests after the load.

Twice the timeout of clients is added, so that they can retransmit lost requests.
"""


PROGRESS_CALLS = 100
"""How often a run reports its progress at least.

Once in each `BIN_S` would be too rare: with many hosts, a bin takes many seconds to simulate.
"""


class SimulationError(Exception):
    """A simulated run did not finish. The message gives the reason in one line."""


def simulate_run(
    config: WorkloadConfig,
    load_s: float,
    faults: FaultSchedule | None = None,
    window_start_s: float = 0.0,
    is_enough: EnoughRule | None = None,
    *,
    load_store_first: bool = False,
    on_progress: Callable[[float], None] | None = None,
    judged_share: float = 0.0,
) -> RunMetrics:
    """Load a system for `load_s` seconds, and wait until every request is answered.

    The load ends earlier if `is_enough` says so. The times of `faults` count from `window_start_s`
    seconds after the load begins. With `load_store_first`, the window, its faults and the end of
    the load are postponed until the workload has loaded its store. Raises SimulationError if a node
    fails, loading is too slow, a request is not answered, or a replica lags in the end.

    `on_progress` is called periodically with the simulated seconds. `is_enough` is
    asked whenever the run has grown by a bin, and by `judged_share`.
    """
    with gc_disabled():
        world = HostSimulator(config)
        try:
            system = System(config, world=world)
            for address in world.nodes:
                world.process(address).disk.keeps_records = faults is not None
            began_at = world.now
            if on_progress is not None:
                interval_s = min(BIN_S, max(load_s, BIN_S) / PROGRESS_CALLS)
                _call_periodically(world, on_progress, interval_s)
            loaded_s = load_store(system) if load_store_first else 0.0
            # If loading ended after `window_start_s`, the window and the end move by the excess.
            postponed_s = max(0.0, loaded_s - window_start_s)
            to_window_s = max(0.0, window_start_s - loaded_s)
            left_s = load_s + postponed_s - loaded_s
            injector = FaultInjector(system, faults, to_window_s, left_s) if faults else None
            _run_load(system, left_s, is_enough, loaded_s, judged_share)
            ended_s = world.now - began_at
            repairs = _end_slowness(system, ended_s) if config.slow_hosts else []
            _settle(system, has_faults=faults is not None)
        except SimulationError:
            raise
        except Exception as error:
            raise SimulationError(describe_failure(error)) from error
    # Each event begins with its time, which the injector counts from when the store was loaded.
    events = [(loaded_s + row[0], *row[1:]) for row in injector.events] if injector else []
    measured = _measurements(system, world, ended_s)
    return measured._replace(
        events=events + repairs, window_start_s=loaded_s if postponed_s else math.nan
    )


def _run_load(
    system: System,
    left_s: float,
    is_enough: EnoughRule | None,
    loaded_s: float,
    judged_share: float,
) -> None:
    """Simulate the rest of the load: `left_s` seconds, or less if `is_enough` says so."""
    if is_enough is None:
        system.world.run(left_s)
        return
    bins = 0
    bins_max = round(end_of_bin_s(left_s) / BIN_S)
    while bins < bins_max:
        step = min(max(1, int(judged_share * bins)), bins_max - bins)
        system.world.run(step * BIN_S)
        bins += step
        open_bin = round(loaded_s / BIN_S) + bins
        tables = [_up_to(open_bin, pool.latencies.table()) for pool in system.clients]
        if is_enough(tables, loaded_s):
            return


def _up_to(open_bin: int, table: LatencyTable) -> LatencyTable:
    """Return a table that ends with the bin that has just begun, even if that has no reply yet."""
    missing_bins = max(0, open_bin + 1 - len(table.completed))
    return table._replace(completed=np.pad(table.completed, (0, missing_bins)))


def _end_slowness(system: System, ended_s: float) -> list[EventRow]:
    """Give slow hosts time for their last replies, and then their full speed to catch up.

    Return the event of that repair if it has cut any wait short.
    """
    for clients in system.clients:
        clients.stop()
    wait_s = drain_timeout_s(system.config)
    is_answered = system.world.wait(lambda: not system.outstanding, wait_s, BIN_S)
    system.world.set_speeds({})
    return [] if is_answered else [(ended_s + wait_s, "heal", "", LOAD_HAS_ENDED)]


def _settle(system: System, *, has_faults: bool) -> None:
    """Stop the clients, and simulate until all replicas agree. Raise SimulationError if not."""
    config = system.config
    settle_s = SETTLE_S + 2 * config.client_timeout_ms / 1e3
    if system.settle(settle_s):
        return
    reason = f"{_describe_unfinished_work(system)} {settle_s:g} s after the load"
    statuses = system.statuses.values()
    recovering = sum(status.is_recovering for status in statuses)
    if excess := excess_of_crashes(config, up=len(statuses), recovering=recovering):
        reason = f"{NEVER_RECOVERED}: {excess}"
    elif conflict := timeout_conflict(config):
        reason += f"; {conflict}: raise it"
    elif not has_faults and system.statuses[0].view:  # A view change, although nothing failed.
        reason += "; overloaded leaders were falsely suspected: set suspect_timeout_ms=8000"
    if system.outstanding and not excess and (overflow := queue_conflict(config)):
        reason += f"; {overflow}"
    raise SimulationError(reason)


def _measurements(system: System, world: HostSimulator, ended_s: float) -> RunMetrics:
    """Return what a settled system has measured. Its load has ended after `ended_s` seconds."""
    pools = {NodeId("client_actor", number): pool for number, pool in enumerate(system.clients)}
    latencies = {address: pool.latencies.table() for address, pool in pools.items()}
    service_times = {address: pool.service_times.table() for address, pool in pools.items()}
    verdict = _judge_histories(system)
    return RunMetrics(
        actor_metrics=world.metrics(),
        latencies=latencies,
        service_times=service_times if system.config.arrival_rate_rps else {},
        safety_violation=join_problems(system.verdict(), verdict.safety),
        linearizability_checked=verdict.checked,
        operations=[pool.operation_latencies() for pool in system.clients],
        unsent={
            address: pool.unsent(ended_s)
            for address, pool in pools.items()
            if address in world.nodes
        },
        verdict=verdict,
        traces=world.traces(),
    )


def _judge_histories(system: System) -> HistoryVerdict:
    """Return whether the replies of the clients, and the final values, are linearizable."""
    config = system.config
    answers = [pool.answers() for pool in system.clients]
    workload = SERVICES.find(config.service).workload(config)
    summaries = system.execution_summaries()
    histories = histories_of(summaries, system.reads, workload, [answers])
    keys = histories.to_read_back()
    final_values = [keys[:0]]  # An empty array of the right type.
    for summary in most_advanced(summaries).values():
        replica = system.replicas[summary.host]
        final_values.append(read_back(replica, summary, config.group_count, workload, keys))
    return histories.judge(np.concatenate(final_values))


def _call_periodically(
    world: HostSimulator, act: Callable[[float], None], interval_s: float
) -> None:
    """Call `act` with the simulated time, now and after each interval."""
    act(world.now - world.load_begins_at)
    world.schedule(world.now + interval_s, lambda: _call_periodically(world, act, interval_s))


def load_store(system: System) -> float:
    """Run whole bins until the store is loaded; return their seconds, or raise SimulationError."""
    loaded_s = 0.0
    while (share := min(clients.loaded_share for clients in system.clients)) < 1:
        if reason := loading_failure(share, loaded_s):
            raise SimulationError(reason)
        system.world.run(BIN_S)
        loaded_s = end_of_bin_s(loaded_s + BIN_S)
    return loaded_s


def _describe_unfinished_work(system: System) -> str:
    """Return what a system has still to do."""
    waiting = sum(clients.outstanding for clients in system.clients)
    if not waiting:
        return "a replica lags behind"
    return f"{NEVER_RECOVERED}: {waiting} requests are still unanswered"


def describe_failure(error: Exception) -> str:
    """Return in one line which node raised an exception, why and where."""
    node = "".join(getattr(error, "__notes__", ["the simulation"]))  # The simulator adds it.
    return f"{node} stopped: {describe_error(error)}"
