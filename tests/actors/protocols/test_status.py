"""A replica owes the platform a status and an executor, and nothing else."""

import pytest

from actors.checker.scenarios import SCENARIOS, Case, run_case, set_up
from actors.protocols.config import WorkloadConfig
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.jpaxos.unreplicated import StandaloneServer
from actors.protocols.status import log_of, status_of
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig
from tests.actors.protocols.manual_network import Echo
from tests.support.own_protocols import load

FROM_SCRATCH = '''
"""Every host executes the requests of its own clients at once, and tells nobody."""
from paxoscope.protocol import ClientSessions, EffectBuffer, Executor, Protocol, Status

class Loner:
    def __init__(self, me, config, service, records):
        self.out = EffectBuffer()
        self.sessions = ClientSessions(config, self.out)
        self.executor = Executor(service, config.clients)

    def on_message(self, sender, message, now):
        self.sessions.on_requests(sender, message)

    def drain(self):
        if (requests := self.sessions.take_new_requests()) is not None:
            self.sessions.send_replies(self.executor.execute(requests.encode()))
        return self.out.drain()

    def status(self): return Status()
    def start(self, now): pass
    def on_timer(self, name, now): pass
    def gauges(self): return {}
    def counts(self): return {}

PROTOCOL = Protocol("loner", "a test", Loner, clients="nearest", crash_models=("crash_stop",))
'''


@pytest.mark.sampled(every=7)
@pytest.mark.parametrize("scenario", [each for each in SCENARIOS if each != "all"])
def test_each_scenario_judges_a_replica_that_inherits_nothing(
    monkeypatch: pytest.MonkeyPatch, scenario: str
) -> None:
    load(monkeypatch, "loner", FROM_SCRATCH)
    for module in ("general", "extra"):  # It has nothing to wait for.
        monkeypatch.setattr(f"actors.checker.nemesis.{module}.PHASE_S", 0.1)
    # With regions, all clients may use one host, so that nobody disagrees.
    cases = (Case(seed, "loner", 3, scenario) for seed in range(2, 20))
    problems = run_case(next(case for case in cases if not set_up(case)[0].config.regions)).problems
    checkers = {problem.partition(":")[0] for problem in problems}
    assert "agreement" in checkers
    assert "error" not in checkers


def test_a_run_measures_a_replica_without_gauges_and_counts(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    load(monkeypatch, "loner", FROM_SCRATCH)
    short = {"warmup_s": 0.1, "duration_s": 0.2}
    config = RunConfig(protocol="loner", replicas=1, clients=2, network_delay_ms=1, **short)
    run = simulate(config)
    assert (run.outcome, run.safety) == ("ok", "ok")


def test_a_replica_that_uses_the_name_status_otherwise_is_told_so() -> None:
    replica = JPaxosReplica(1, WorkloadConfig(), Echo())
    vars(replica)["status"] = "normal"  # As in Viewstamped Replication.
    with pytest.raises(TypeError, match="JPaxosReplica must define `status`"):
        status_of(replica)


def test_a_replica_without_a_status_is_told_so() -> None:
    with pytest.raises(TypeError, match="object must define `status`"):
        status_of(object())


def test_a_basic_replica_carries_no_log() -> None:
    server = StandaloneServer(0, WorkloadConfig(replicas=1), Echo())
    assert server.gauges()["leads"]
    assert log_of(server) is None


def test_the_log_of_a_replica_that_wraps_another_is_found() -> None:
    """Otherwise the checker would apply no specification to it."""
    inner = JPaxosReplica(1, WorkloadConfig(), Echo())

    class Wrapper:
        __slots__ = ()
        ordering = property(lambda _: inner.ordering)

    assert log_of(Wrapper()) is inner.ordering
