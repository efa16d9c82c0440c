"""One run of an external system, such as etcd, on Ray.

A `Cluster` compares what its replicas have executed. An external system's replicas cannot be
inspected, so safety is judged only by whether the operations that the clients recorded are
linearizable.
"""

from collections import Counter, defaultdict

from actors.cluster.cluster import Cluster
from actors.cluster.errors import ClusterError
from actors.cluster.external_systems.system_actors import HostActor, SystemClientActor
from actors.cluster.external_systems.system_lifecycle import SystemLifecycle
from actors.protocols.verdict.history_verdict import Histories, History, HistoryVerdict
from actors.protocols.verdict.safety_check import OK
from actors.runtime.metrics import RunMetrics


class SystemCluster(Cluster):
    """The actors of one run of an external system. Give it the classes `SYSTEM_ACTORS`.

    Give it no pool: client libraries keep channels and threads that would disturb later runs.
    """

    _lifecycle_class = SystemLifecycle
    _frequent_error = ""

    async def _settle(self) -> None:
        """Do nothing: no replicas are compared."""

    async def _excess(self) -> str:
        """Return nothing, because the quorums of an external system are not known."""
        return ""

    async def measurements(self) -> RunMetrics:
        """Return what was measured, with the most frequent error, and the logs if it is unsafe."""
        measured = await super().measurements()
        hosts = self._group.with_role("replica") if measured.safety_violation != OK else []
        logs = await self._group.call_all(hosts, HostActor.logs)
        return measured._replace(
            frequent_error=self._frequent_error,
            logs={address.number: log for address, log in logs.items()},
        )

    async def _verdicts(self) -> tuple[str, HistoryVerdict]:
        """Return "ok" for the replicas, which are not checked, and the verdict on the histories."""
        clients = self._group.with_role("client_actor")
        reports = await self._group.call_all(clients, SystemClientActor.history)
        errors: Counter[str] = Counter()
        by_clock: defaultdict[str, list[History]] = defaultdict(list)
        for report in reports.values():
            errors += report.errors
            by_clock[report.clock].append(report.history)
        error = max(errors, key=lambda text: errors[text], default="")
        self._frequent_error = error
        if error and not any(report.history.ok for report in reports.values()):
            raise ClusterError(f"no operation succeeded; the most frequent error was {error}")
        is_complete = len(reports) == self._config.client_actors  # A fault may have killed one.
        histories = Histories(self._workload(), list(by_clock.values()), is_complete=is_complete)
        keys = histories.to_read_back()  # The final values of these keys reveal lost writes.
        answered = keys
        if len(keys):
            answered = await self._group.call(clients[0], SystemClientActor.read_back, keys)
        return OK, histories.judge(answered, unanswered=len(keys) - len(answered))
