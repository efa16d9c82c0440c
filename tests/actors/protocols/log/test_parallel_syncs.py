"""A leader syncs its vote while the others sync theirs, and nobody relies on it before."""

import pytest

from actors.protocols.config import Config
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.messages import Accept, Propose
from actors.protocols.node import Send, Store
from actors.protocols.registry import PROTOCOLS
from actors.services.null import NullService
from experiments.extras.calibration.prediction import config_with
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from tests.actors.protocols.manual_network import replica

SYNC_MS = 10


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", PROTOCOLS.known())
def test_a_lone_request_waits_for_the_syncs_that_its_protocol_declares(protocol):
    declared = PROTOCOLS.find(protocol)
    config = config_with(
        {
            "protocol": protocol,
            "replicas": 3 if declared.is_replicated else 1,
            "crash_model": "full",
            "disk_sync_ms": SYNC_MS,
            "network_delay_ms": 0.2,
            "clients": 1,
            "warmup_s": 0.1,
            "duration_s": 0.1,
            "cooldown_s": 0.05,
        }
    )
    result = simulate(config)
    latency_ms = run_metrics(result.measured_config(config), result.tables)["latency_ms_p50"]
    assert latency_ms // SYNC_MS == declared.syncs_of_a_request


def started(me):
    node = JPaxosReplica(me, Config(crash_model="full"), NullService())
    node.start(0.0)
    node.drain()
    return node


def test_the_leader_proposes_before_its_sync_and_votes_after_it():
    leader = started(0)
    leader.ordering.propose(b"value", 0.0)
    effects = [each for each in leader.drain() if isinstance(each, Send | Store)]
    kinds = [type(each.message) if isinstance(each, Send) else Store for each in effects]
    assert kinds == [Propose, Store, Accept]


def test_a_follower_does_not_count_a_proposal_as_a_synced_vote():
    follower = started(1)
    follower.on_message(replica(0), Propose(0, 0, b"", 0), 0.0)
    assert follower.ordering.log.first_undecided == 0
    follower.on_message(replica(0), Accept(0, 0), 0.0)
    assert follower.ordering.log.first_undecided == 1
