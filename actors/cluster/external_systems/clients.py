"""The clients of an external system, such as etcd, in one client actor. Each client is a coroutine.

`SystemClients` generates the load and records the history, and `Routes` tracks which hosts work. A
client's work has three levels:

- A *request* is what the latency measures. It performs operations until one succeeds (`_request`).
- An *operation* is one entry of the history, with one `Outcome` (`_perform_and_record`).
- An operation is sent to one host, and to further ones if it is redirected (`_send_operation`).

An external system may not deduplicate, so a client never repeats an operation whose outcome is
unknown. It goes on with its next operation, at another host, as a part of the same request. So the
latency of a request covers a failover, as it does with clients that retransmit.
"""

import asyncio
import math
from collections import Counter, deque
from collections.abc import Coroutine, Iterator, Mapping
from typing import Any, Literal, cast

import numpy as np

from actors.cluster.external_systems.supervisor import NO_ANSWER
from actors.protocols.clients.answer_log import Rows
from actors.protocols.clients.client_pool import Load
from actors.protocols.clients.host_choice import HostChoice
from actors.protocols.clients.hot_host import uses_hot_host
from actors.protocols.execution.service import REPLY_PREFIX_BYTES, ReadBackWorkload, Workload
from actors.protocols.request_batch import U32, U32s
from actors.protocols.types import NodeId, ReplicaId, format_error
from actors.protocols.verdict.history_verdict import HistoryRecorder
from actors.runtime.metrics import BIN_S
from actors.runtime.sampled_runner import SampledRunner
from actors.services.kv_commands import Status
from actors.systems.operations import kv_operation, kv_reply, operations_of
from actors.systems.system import Connection, Deployment, Operation, Redirect, Refused, System
from actors.transport.alarm import Alarm

RETRY_DELAY_S = 0.02
"""How long a client waits after an error, so that it does not spin while a host is down."""

PROBE_INTERVAL_S = 0.5
"""How long after its last error one client tries a host again."""

READERS_MAX = 32
"""How many clients read the keys back."""

ERRORS_MAX = 100
"""How many different errors are counted. Texts that contain an id may all differ."""

Outcome = Literal["ok", "failed", "unknown"]
"""How an operation has ended. A failed one surely had no effect, and an unknown one may have."""

_COUNTS = (
    "completed", "retried", "failed", "unknown", "written_bytes",
    "read_replies", "read_errors", "write_replies", "write_errors",
)  # fmt: skip


class Routes:
    """Chooses hosts. Clients avoid one that has failed, until one of them succeeds there."""

    def __init__(self, hosts: int, timeout_s: float) -> None:
        self.leader: ReplicaId = 0
        self._hosts = hosts
        self._timeout_s = timeout_s
        self._probe_at: dict[ReplicaId, float] = {}
        """The hosts that have failed, each with the time at which one client may try it again."""

    def choose(self, preferred: ReplicaId, now: float) -> ReplicaId:
        """Return the first host from `preferred` on that has not failed, or is due for a probe."""
        for step in range(self._hosts):
            host = (preferred + step) % self._hosts
            if host not in self._probe_at:
                return host
            if now >= self._probe_at[host]:
                # The other clients keep avoiding the host until this probe has had time to end.
                self._probe_at[host] = now + self._timeout_s + PROBE_INTERVAL_S
                return host
        return preferred

    def record_success(self, host: ReplicaId) -> None:
        """Have all clients use a host again."""
        self._probe_at.pop(host, None)

    def record_error(self, host: ReplicaId, now: float) -> None:
        """Have clients avoid a host."""
        self._probe_at[host] = now + PROBE_INTERVAL_S

    def follow(self, leader: ReplicaId) -> None:
        """Send requests to a new leader."""
        self.leader = leader
        self.record_success(leader)


class _Client:
    """The state of one client."""

    def __init__(self, number: int, operations: Iterator[tuple[int, Operation]]) -> None:
        self.number = number
        self.operations = operations
        self.sequence = 0
        """The sequence number of its last operation that has ended."""
        self.connections: dict[ReplicaId, Connection] = {}


class SystemClients(Load, SampledRunner):
    """The clients of one client actor. Call `connect` before `start`."""

    def __init__(
        self, number: int, system: System, deployment: Deployment, workload: Workload
    ) -> None:
        config = deployment.config
        Load.__init__(self, number, config, workload)
        SampledRunner.__init__(self, NodeId("client_actor", number))
        self.recorder = HistoryRecorder(workload, config.client_actors)
        self.errors: Counter[str] = Counter()
        """How often each error occurred under load."""
        self._outstanding = 0
        self._sent_to: Counter[ReplicaId] = Counter()  # The operations that have not ended.
        self._timeout_s = config.client_timeout_ms / 1e3
        self.routes = Routes(config.replicas, self._timeout_s)
        self._system = system
        self._deployment = deployment
        self._clients = {
            client: _Client(client, operations_of(client, workload, config))
            for client in self._ids.tolist()
        }
        # Whether clients spread their requests, or only their reads, over all hosts. Others go to
        # the leader.
        self._spreads_all = system.spreads_clients or system.leads is None
        self._spreads_reads = config.reads_from == "any_replica"
        self._own_hosts = HostChoice(number, config, range(config.replicas))
        self._arrival: Alarm | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._counts = dict.fromkeys(_COUNTS, 0)
        # numpy is slow for single values, so the latencies of one bin of time (`BIN_S` seconds)
        # are collected in lists and recorded together.
        self._bin = 0
        self._response_times_s: list[float] = []
        self._service_times_s: list[float] = []

    # --- Load ---

    async def connect(self) -> None:
        """Connect each client to its host, one by one: a listen queue may be short."""
        for client in self._clients.values():
            host = self._preferred_host(client, client.sequence, is_read=False)
            client.connections[host] = await self._connect(host)

    def start(self) -> None:
        """Start to send requests."""
        self.started_at = self._clock.now()
        self.is_running = True
        if self._config.arrival_rate_rps:
            self._arrival_process.start(self._ids, self.started_at)
            self._dispatch_arrivals()
        else:
            for client in self._clients.values():
                self._spawn(self._closed_loop(client))

    def stop(self) -> None:
        """Send no new requests. Outstanding ones continue."""
        super().stop()
        if self._arrival is not None:
            self._arrival.close()

    @property
    def outstanding(self) -> int:
        """Requests that have begun and not ended."""
        return self._outstanding

    def _outstanding_by_host(self) -> Mapping[ReplicaId, int]:
        return self._sent_to

    def completed_per_client(self) -> U32s:
        """Return how many operations of each client have ended, with any outcome."""
        return np.array([client.sequence for client in self._clients.values()], U32)

    def counts(self) -> dict[str, float]:
        """Return the numbers of operations by outcome, and of retries."""
        return {**self._counts, **self._counts_by_host(), **super().counts()}

    def flush(self) -> None:
        """Add the latest latencies to `latencies` and `service_times`."""
        at_s = (self._bin + 0.5) * BIN_S  # The middle of the bin.
        self.latencies.record(np.array(self._response_times_s), at_s)
        if self._config.arrival_rate_rps:
            self.service_times.record(np.array(self._service_times_s), at_s)
        self._response_times_s = []
        self._service_times_s = []

    async def read_back(self, requests: Rows) -> Rows:
        """Read the keys of `requests`. Return the rows that were answered, with their replies.

        The final values reveal lost writes. The clients ask the leader, and give up if the time
        for an election and a client's timeout passes without any reply.
        """
        rows = requests.copy()
        read_workload = cast(ReadBackWorkload, self._workload).read_back()
        commands = read_workload.commands(rows["client"], rows["sequence"]).values()
        waiting = deque(enumerate(commands))  # Each with its row.
        wait_s = self._timeout_s + 2 * self._config.suspect_timeout_ms / 1e3
        until_s = self._clock.now() + wait_s

        async def read(client: _Client) -> None:
            nonlocal until_s
            while waiting and self._clock.now() < until_s:
                row, command = waiting.popleft()
                operation = kv_operation(command, 0)
                host = await self._reach_host(client, self.routes.leader, operation)
                if host is not None:
                    outcome, reply, host = await self._send_operation(client, host, operation)
                    if outcome == "ok":
                        rows["host"][row] = host
                        rows["reply"][row] = list(reply.ljust(REPLY_PREFIX_BYTES, b"\0"))
                        until_s = self._clock.now() + wait_s
                        continue
                waiting.append((row, command))
                await asyncio.sleep(RETRY_DELAY_S)

        readers = list(self._clients.values())[:READERS_MAX]
        await asyncio.gather(*map(read, readers))
        return np.delete(rows, [row for row, _ in waiting])

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._on_done)

    def _on_done(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            self.stop()
            self.fail(error)

    async def _closed_loop(self, client: _Client) -> None:
        while self.is_running:
            await self._request(client, next(client.operations), self._clock.now())

    def _dispatch_arrivals(self) -> None:
        """Give the requests that have arrived to free clients."""
        if not self.is_running:
            return
        clients, arrival_times = self._arrival_process.take_ready(self._clock.now())
        arrivals = zip(clients.tolist(), np.asarray(arrival_times).tolist(), strict=True)
        for client, arrived_at in arrivals:
            self._spawn(self._open_loop_request(self._clients[client], arrived_at))
        self._arrival = self._arrival or Alarm(self._clock, self._dispatch_arrivals)
        self._arrival.set(self._arrival_process.next_arrival_at)

    async def _open_loop_request(self, client: _Client, arrived_at: float) -> None:
        await self._request(client, next(client.operations), arrived_at)
        self._arrival_process.release(np.array([client.number], U32))
        if self._arrival_process.queued_requests:
            self._dispatch_arrivals()

    # --- One request ---

    async def _request(
        self, client: _Client, sequence_and_operation: tuple[int, Operation], arrived_at: float
    ) -> None:
        """Perform operations until one succeeds or the load ends."""
        self._outstanding += 1
        sent_at = self._clock.now()
        while not await self._perform_and_record(client, *sequence_and_operation):
            if not self.is_running:
                self._abandoned_since.append(arrived_at)
                break
            self._counts["retried"] += 1
            await asyncio.sleep(RETRY_DELAY_S)
            sequence_and_operation = next(client.operations)
        else:
            self._record_latency(arrived_at, sent_at)
        self._outstanding -= 1

    async def _perform_and_record(
        self, client: _Client, sequence: int, operation: Operation
    ) -> bool:
        """Perform one operation, and record its outcome; return whether it is ok."""
        kind = _read_or_write(operation)
        preferred = self._preferred_host(client, sequence, is_read=kind == "read")
        if (host := await self._reach_host(client, preferred, operation)) is None:
            return False
        self.recorder.sent(client.number, sequence, self._clock.now())
        asked = host
        self._sent_to[asked] += 1
        outcome, reply, host = await self._send_operation(client, asked, operation)
        self._sent_to[asked] -= 1
        client.sequence = sequence
        if outcome != "ok":
            record = self.recorder.failed if outcome == "failed" else self.recorder.unknown
            record(client.number, sequence)
            self._counts[outcome] += 1
            return False
        self.recorder.ok(client.number, sequence, reply, self._clock.now(), host)
        self._counts[f"{kind}_replies"] += 1
        self._answers_by_host[asked] += 1
        if reply[0] == Status.OK:
            self._counts["written_bytes"] += len(operation.value)
        return True

    async def _send_operation(
        self, client: _Client, host: ReplicaId, operation: Operation
    ) -> tuple[Outcome, bytes, ReplicaId]:
        """Send an operation, and follow redirects. Return its outcome, reply and last host."""
        # Whether a host may have performed the operation. One that redirects it has not.
        is_sent = False
        try:
            async with asyncio.timeout(self._timeout_s):
                while not is_sent:
                    is_sent = True
                    try:
                        former_value = await client.connections[host].perform(operation)
                    except Redirect as redirect:
                        is_sent = False
                        host = redirect.host
                        await self._follow_redirect(client, host)
        except NO_ANSWER as error:
            self._give_up_host(client, host, operation, error)
            may_have_effect = is_sent and not isinstance(error, Refused)
            outcome: Outcome = "unknown" if may_have_effect else "failed"
            return outcome, b"", host
        self.routes.record_success(host)
        return "ok", kv_reply(operation, former_value), host

    def _preferred_host(self, client: _Client, sequence: int, is_read: bool) -> ReplicaId:
        if not (self._spreads_all or (is_read and self._spreads_reads)):
            return self.routes.leader
        # For a single client, `HostChoice.take_turns` would take eight times as long.
        hot_host, fraction = self._own_hosts.hot_host, self._config.hot_host_fraction
        if hot_host is not None and uses_hot_host(fraction, client.number, sequence):
            return hot_host
        return int(self._own_hosts.of_client[client.number])

    async def _reach_host(
        self, client: _Client, preferred: ReplicaId, operation: Operation
    ) -> ReplicaId | None:
        """Return a host that the client is connected to, or None if the load ends before that."""
        while True:
            host = self.routes.choose(preferred, self._clock.now())
            try:
                if host not in client.connections:
                    async with asyncio.timeout(self._timeout_s):
                        client.connections[host] = await self._connect(host)
            except NO_ANSWER as error:
                self._give_up_host(client, host, operation, error)
                if not self.is_running:
                    return None
                await asyncio.sleep(RETRY_DELAY_S)
            else:
                return host

    async def _follow_redirect(self, client: _Client, host: ReplicaId) -> None:
        """Connect a client to the host that it was redirected to."""
        if not 0 <= host < self._config.replicas:
            raise ValueError(f"redirect to host {host}, which does not exist")
        self.routes.leader = host
        if host in client.connections:  # Hosts may redirect to each other during an election.
            await asyncio.sleep(RETRY_DELAY_S)
        else:
            client.connections[host] = await self._connect(host)

    async def _connect(self, host: ReplicaId) -> Connection:
        return await self._system.connect(self._deployment, self._deployment.hosts[host])

    def _give_up_host(
        self, client: _Client, host: ReplicaId, operation: Operation, error: Exception
    ) -> None:
        """Count a host's error, close the client's connection, and have all clients avoid it."""
        self._counts[f"{_read_or_write(operation)}_errors"] += 1
        text = format_error(error)
        if self.outstanding and (text in self.errors or len(self.errors) < ERRORS_MAX):
            self.errors[text] += 1
        self.routes.record_error(host, self._clock.now())
        if (connection := client.connections.pop(host, None)) is not None:
            connection.close()

    def _record_latency(self, arrived_at: float, sent_at: float) -> None:
        now = self._clock.now()
        if (current_bin := math.floor((now - self.started_at) / BIN_S)) != self._bin:
            self.flush()
            self._bin = current_bin
        self._counts["completed"] += 1
        self._response_times_s.append(now - arrived_at)
        self._service_times_s.append(now - sent_at)


def _read_or_write(operation: Operation) -> str:
    return "read" if operation.kind in ("get", "scan") else "write"
