"""The share of traced clients follows the rate of marks, but leaves out no host."""

import numpy as np
import pytest

from actors.protocols.request_batch import U32
from actors.runtime.tracing.trace import is_traced
from actors.runtime.tracing.traced_clients import CLIENTS_PER_HOST_MIN, MARKS_PER_S, TracedClients


@pytest.mark.parametrize(("overload", "share"), [(1, 1), (3, 1 / 4), (50, 1 / 64)])
def test_a_long_run_traces_the_largest_share_within_the_rate(overload: int, share: float) -> None:
    traced = TracedClients(10_000, 3)
    for second in range(1, 1000):
        traced.charge(int(overload * MARKS_PER_S * traced.share), second)
    assert traced.share == share


@pytest.mark.parametrize("hosts", [1, 3, 5, 13])
@pytest.mark.parametrize("clients_per_host", [1, 7, 100, 30_000])
def test_every_host_keeps_traced_clients_at_any_rate(hosts: int, clients_per_host: int) -> None:
    clients = np.arange(hosts * clients_per_host, dtype=U32)
    traced = TracedClients(len(clients), hosts)
    traced.charge(10**12, 0.0)
    per_host = is_traced(clients, traced.share).reshape(-1, hosts).sum(axis=0)
    assert per_host.min() >= min(clients_per_host, CLIENTS_PER_HOST_MIN)
