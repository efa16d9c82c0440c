"""Checks that a system without requests and faults falls quiet: it sends only heartbeats.

A query that nobody can answer breaks no other rule, but costs work for as long as the system runs.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from actors.checker.violations import checker
from actors.protocols.groups.nodes import replicas_by_group
from actors.protocols.messages import Alive, Heartbeats, Lease, kind_of
from actors.protocols.node import Effect, Send
from actors.protocols.registry import PROTOCOLS
from actors.protocols.spaxos.messages import BatchAck, BatchStatus
from actors.simulation.process import WriteState
from actors.simulation.system import System

_PERIODIC = {Alive, Heartbeats, Lease, BatchAck, BatchStatus}
"""The messages that heartbeats send."""


@checker
def quiet(system: System, deadline_s: float) -> Iterator[str]:
    """Run an idle system until its hosts send only heartbeats for a whole interval.

    That is long enough, because an unanswered message causes a probe in each interval. Protocols
    without a specification, and messages of your own, may have other periods and are not judged.
    """
    config, world = system.config, system.world
    protocol = PROTOCOLS.find(config.protocol)
    members = (
        each for node in system.replicas.values() for each in replicas_by_group(node).values()
    )
    if any(protocol.specification_of(member) == "none" for member in members):
        return
    sent: Counter[str] = Counter()

    def count(effects: Sequence[Effect], _writes: WriteState) -> None:
        kinds = (kind_of(effect.message) for effect in effects if isinstance(effect, Send))
        for kind in kinds:
            if kind not in _PERIODIC and kind.__module__.startswith("actors.protocols"):
                sent[kind.__name__] += 1

    # Clients and coordinators rightly keep asking whether their dead replica is back.
    for host in filter(system.has_recovered, range(config.replicas)):
        for address in system.nodes_of(host):
            world.process(address).observers.append(count)
    end_s = world.now + deadline_s
    while world.now < end_s:
        sent.clear()
        world.run(config.heartbeat_interval_ms / 1e3)
        if not sent:
            return
    yield f"after {deadline_s:g} s without requests, hosts still send {', '.join(sorted(sent))}"
