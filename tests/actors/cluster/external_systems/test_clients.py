"""The clients of a system whose hosts share a dictionary, in virtual time."""

import asyncio
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from actors.cluster.external_systems.clients import SystemClients
from actors.protocols.clients.latency_histogram import bucket_value_s
from actors.protocols.config import WorkloadConfig
from actors.protocols.verdict.history_verdict import Histories
from actors.services.kv import SERVICE
from actors.systems.system import Deployment, Host, Operation, Redirect, Refused, System
from actors.transport.clock import Clock
from tests.support.external_systems import perform_on
from tests.support.virtual_clock import run_in_virtual_time

Behaviour = Callable[[int, float], Exception | str | None]
"""By host and time: the error to raise, or "hang" to take effect without a reply."""


class Run:
    """Six clients of three hosts, for two seconds. An operation takes 10 ms."""

    def __init__(self, behave: Behaviour, *, spreads: bool = False, **settings: Any) -> None:
        self.config = WorkloadConfig(
            service="kv", kv_writes="put", kv_keys=3, clients=6, client_timeout_ms=300, **settings
        )
        self.performed: list[tuple[int, Operation]] = []
        self._values: dict[bytes, bytes] = {}
        self._behave, self._spreads = behave, spreads
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Clock, "now", lambda clock: clock._loop.time())
            patch.setattr(Clock, "call_at", lambda clock, at, act: clock._loop.call_at(at, act))
            run_in_virtual_time(self._run())

    async def _run(self) -> None:
        hosts = [Host(number, "", 0, 0, Path()) for number in range(3)]
        system = System("test", "", str, list, self._connect, self._connect)
        system = system._replace(spreads_clients=self._spreads)
        workload = SERVICE.workload(self.config)
        self.clients = SystemClients(0, system, Deployment(hosts, self.config, None), workload)
        await self.clients.connect()
        self.clients.start()
        await asyncio.sleep(2)
        self.clients.stop()
        assert await self.clients.wait_for(lambda: not self.clients.outstanding, 1)
        self.clients.flush()
        self.history = self.clients.recorder.history()
        histories = Histories(workload, [[self.history]])
        keys = histories.to_read_back()
        found = await self.clients.read_back(keys) if len(keys) else keys
        self.verdict = histories.judge(found, unanswered=len(keys) - len(found)).decision
        if self.clients.failed.done():
            self.clients.failed.result()

    async def _connect(self, _: Deployment, host: Host) -> Any:
        run = self

        class Connection:
            async def perform(self, operation: Operation) -> bytes | None:
                return await run._perform(host.number, operation)

            def close(self) -> None:
                pass

        return Connection()

    async def _perform(self, host: int, operation: Operation) -> bytes | None:
        await asyncio.sleep(0.01)
        outcome = self._behave(host, asyncio.get_running_loop().time() - self.clients.started_at)
        if isinstance(outcome, Exception):
            raise outcome
        if self.clients.outstanding:  # It does not read the keys back.
            self.performed.append((host, operation))
        found = perform_on(self._values, operation)
        if outcome == "hang":
            await asyncio.Event().wait()
        return found

    @property
    def by_host(self) -> Counter[int]:
        return Counter(host for host, _ in self.performed)


def test_closed_loop_clients_follow_the_leader() -> None:
    run = Run(lambda host, time_s: None)
    assert run.by_host.keys() == {0}
    assert run.clients.latencies.table().completed.sum() == pytest.approx(1200, abs=6)
    assert run.verdict == "linearizable"


def test_a_store_that_cannot_be_read_back_is_undecided() -> None:
    run = Run(lambda host, time_s: OSError("full") if time_s > 1 else None, kv_get_fraction=0)
    assert run.verdict == "undecided"
    assert [*run.clients.errors] == ["OSError: full"]
    counts = run.clients.counts()
    assert counts["write_replies"] == run.history.ok > 0 == counts["read_replies"]


def test_open_loop_clients_send_at_the_offered_rate() -> None:
    run = Run(lambda host, time_s: None, arrival_rate_rps=200)
    assert run.history.ok == pytest.approx(400, rel=0.15)
    assert run.clients.service_times.table().completed.sum() == run.history.ok


def test_requests_wait_for_a_free_client_under_overload() -> None:
    run = Run(lambda host, time_s: None, arrival_rate_rps=1000)
    assert run.history.ok == pytest.approx(1200, rel=0.05)
    assert run.clients.unsent(2).completed.sum() == pytest.approx(800, rel=0.2)


def test_a_redirected_operation_is_sent_to_the_named_host() -> None:
    run = Run(lambda host, time_s: None if host == 2 else Redirect(2))
    assert run.by_host.keys() == {2}
    assert (run.history.failed, run.history.unknown) == (0, 0)


def test_a_write_with_an_unknown_outcome_is_never_retried() -> None:
    run = Run(lambda host, time_s: "hang" if host == 0 and time_s > 0.5 else None)
    written = [operation.value for _, operation in run.performed if operation.kind == "put"]
    assert len(written) == len(set(written))
    assert 6 <= run.history.unknown <= 8  # Later, only one client at a time probes the host.
    assert run.verdict == "linearizable"
    assert bucket_value_s(run.clients.latencies.table().buckets).max() > 0.3


def test_spread_clients_return_to_a_host_that_answers_again() -> None:
    run = Run(lambda host, time_s: Refused() if host == 1 and time_s < 0.5 else None, spreads=True)
    assert run.history.unknown == 0 < run.history.failed
    assert run.by_host[1] > run.by_host[0] / 2


def test_a_hot_host_gets_its_fraction_and_the_others_share_the_rest() -> None:
    run = Run(lambda host, time_s: None, spreads=True, hot_host_fraction=0.6)
    shares = [run.by_host[host] / len(run.performed) for host in range(3)]
    assert shares == pytest.approx([0.6, 0.2, 0.2], abs=0.01)


def test_only_reads_are_spread_if_any_replica_may_answer_them() -> None:
    run = Run(lambda host, time_s: None, reads_from="any_replica")
    used = {(operation.kind, host) for host, operation in run.performed}
    assert used == {("put", 0), ("get", 0), ("get", 1), ("get", 2)}


def test_a_bug_in_the_file_of_a_system_fails_the_run() -> None:
    with pytest.raises(KeyError):
        Run(lambda host, time_s: KeyError())
