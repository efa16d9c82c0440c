"""Measures only the throughput of a system, in as few requests as that takes."""

from actors.protocols.config import WorkloadConfig
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.run import SimulationError, describe_failure, load_store
from actors.simulation.simulator import gc_disabled
from actors.simulation.system import System

WARMUP_ROUND_TRIPS = 2
"""How many replies the mean client gets before the measurement."""

STEPS = 400
"""How often the replies are counted within the longest time."""


def throughput_rps(config: WorkloadConfig, requests: int, longest_s: float) -> float:
    """Return the throughput over at least so many requests. Raise SimulationError.

    The measurement begins and ends just after a reply, so it counts whole bursts. It and its
    warm-up each end after `longest_s`, if the system is that slow.
    """
    with gc_disabled():
        world = HostSimulator(config)
        try:
            system = System(config, world=world)
            load_store(system)
            _answer(system, WARMUP_ROUND_TRIPS * config.clients, longest_s)
            began_at = world.now
            return _answer(system, requests, longest_s) / (world.now - began_at)
        except SimulationError:
            raise
        except Exception as error:
            raise SimulationError(describe_failure(error)) from error


def _answer(system: System, requests: int, longest_s: float) -> int:
    """Simulate until so many further requests are answered; return how many were."""
    before = system.completed
    system.world.wait(lambda: system.completed - before >= requests, longest_s, longest_s / STEPS)
    return system.completed - before
