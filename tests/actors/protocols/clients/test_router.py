"""Clients leave a silent host after about one timeout, whenever it falls silent."""

import pytest

from actors.protocols.clients.retry_timeouts import CHECKS_PER_TIMEOUT
from actors.protocols.registry import PROTOCOLS
from tests.support.watched_system import WatchedSystem

DELAY_S = 0.02
TIMEOUT_S = 0.8
CHECK_S = TIMEOUT_S / CHECKS_PER_TIMEOUT
OTHERS = sorted(PROTOCOLS.built_in().keys() - {"spaxos", "unreplicated"})


def downtime_s(protocol: str, host: int, paused_at_s: float) -> float:
    """Return the time from the pause of a host until every client has been served again."""
    system = WatchedSystem(
        protocol=protocol,
        network_delay_ms=1e3 * DELAY_S,
        client_timeout_ms=1e3 * TIMEOUT_S,
        suspect_timeout_ms=300,
        clients=9,
        window=4,
        dissemination_window=4,
    )
    system.world.run(paused_at_s)
    system.pause(host)
    before = system.acknowledged  # The next two replies may not need that host.
    system.world.wait(lambda: all(system.acknowledged > before + 2), 8 * TIMEOUT_S, DELAY_S)
    return system.world.now - paused_at_s


@pytest.mark.system
@pytest.mark.sampled(every=10)
@pytest.mark.parametrize(
    ("protocol", "host"), [(protocol, host) for protocol in ("spaxos", *OTHERS) for host in (1, 0)]
)
def test_downtime_hardly_depends_on_when_a_fault_begins(protocol: str, host: int) -> None:
    """Around a check for late replies, it falls between a lost request and the last reply."""
    times_s = [2 * CHECK_S + offset_s for offset_s in (-DELAY_S, 0, DELAY_S, CHECK_S / 2)]
    downtimes_s = [downtime_s(protocol, host, time_s) for time_s in times_s]
    assert max(downtimes_s) - min(downtimes_s) <= CHECK_S + 4 * DELAY_S
    assert max(downtimes_s) < 2 * TIMEOUT_S
