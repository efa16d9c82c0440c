"""One run of a real system. Its replicas cannot be inspected, so the clients' histories decide."""

from collections import defaultdict

from actors.cluster.cluster import Cluster
from actors.cluster.errors import ClusterError
from actors.cluster.real_systems.system_actors import ClientHistory
from actors.cluster.real_systems.system_lifecycle import SystemLifecycle
from actors.protocols.types import NodeId
from actors.protocols.verdict.history_verdict import History, judge_histories


class SystemCluster(Cluster):
    """The actors of one run of a real system. Give it the classes `SYSTEM_ACTORS`.

    Give it no pool: client libraries keep channels and threads that would disturb later runs.
    """

    _lifecycle_class = SystemLifecycle

    async def _settle(self) -> None:
        """Do nothing: no replicas are compared."""

    async def _verdict(self) -> tuple[str, float]:
        clients = self._group.with_role("client_actor")
        found: dict[NodeId, ClientHistory] = await self._group.call_all(clients, "history")
        errors = [each.last_error for each in found.values() if each.last_error]
        if errors and not any(each.history.ok for each in found.values()):
            raise ClusterError(f"no operation succeeded; the last error was {errors[0]}")
        by_clock: defaultdict[str, list[History]] = defaultdict(list)
        for each in found.values():
            by_clock[each.clock].append(each.history)
        is_complete = len(found) == self._config.client_actors
        verdict = judge_histories(self._workload(), [*by_clock.values()], is_complete=is_complete)
        return verdict.safety, verdict.checked
