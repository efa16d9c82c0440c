"""Measures the CPU time of a request without batching, through sockets. Run it by hand.

    python -m tests.benchmarks.one_request [--clients 1 100] [--seconds 3] [--profile]

Three replicas of Multi-Paxos and the clients share this process, so other programs hardly matter.
Prints their total CPU time per request. With `--profile` it prints where that goes.
"""

import argparse
import cProfile
import pstats
import time

import uvloop

from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from tests.support.loopback import System


async def cpu_us_per_request(
    clients: int, seconds: float, profile: cProfile.Profile | None
) -> float:
    """Load a system, and return its CPU time per request."""
    config = WorkloadConfig(
        protocol="multipaxos",
        accept_to="leader",
        clients=clients,
        window=clients,
        requests_per_frame_max=1,
    )
    async with System(config) as system:
        began_s = time.process_time()
        if profile:
            profile.enable()
        await system.run(seconds)
        if profile:
            profile.disable()
        completed = system.counts(NodeId("client_actor", 0))["completed"]
        return 1e6 * (time.process_time() - began_s) / completed


def main() -> None:
    """Print one line for each number of clients."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 100])
    parser.add_argument("--seconds", type=float, default=3.0)
    parser.add_argument("--profile", action="store_true")
    options = parser.parse_args()
    for clients in options.clients:
        profile = cProfile.Profile() if options.profile else None
        cpu_us = uvloop.run(cpu_us_per_request(clients, options.seconds, profile))
        print(f"{clients} clients: {cpu_us:.1f} us of CPU for each request")
        if profile:
            pstats.Stats(profile).strip_dirs().sort_stats("tottime").print_stats(60)


if __name__ == "__main__":
    main()
