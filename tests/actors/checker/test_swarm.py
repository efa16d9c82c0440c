"""The general generator of faults, and its filters of messages."""

from collections import Counter
from itertools import combinations

import pytest

from actors.checker.faults import always
from actors.checker.nemesis import CATALOGUE
from actors.checker.nemesis.message_filters import MessageFault, types_in_use
from actors.checker.scenarios import Case, _draw_settings, run_case
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Accept, Alive
from actors.protocols.registry import replicated_protocols
from actors.protocols.types import NodeId
from actors.simulation.simulator import Simulator
from actors.simulation.system import System
from tests.support.completion import run_until

LINK = NodeId("replica", 0), NodeId("replica", 1)


@pytest.mark.parametrize(("loses", "delays_s"), [(True, []), (False, [1.5])])
def test_a_fault_hits_only_its_types_on_its_links_until_it_ends(
    loses: bool, delays_s: list
) -> None:
    world, heartbeat = Simulator(1), Alive(0, 0, 0)
    fault = MessageFault(world, {LINK}, [Alive], always, until_s=1.0, loses=loses)
    assert list(fault(LINK, heartbeat, [0.5])) == delays_s
    assert fault(LINK[::-1], heartbeat, [0.5]) == fault(LINK, Accept(0, 0), [0.5]) == [0.5]
    world.run(1.0)
    assert fault(LINK, heartbeat, [0.5]) == [0.5]


@pytest.mark.parametrize("protocol", replicated_protocols())
def test_faults_can_aim_at_all_that_a_protocol_sends_between_hosts(protocol: str) -> None:
    config = WorkloadConfig(protocol=protocol, replicas=5, clients=3)
    system, sent = System(config), set()
    system.world.network.filters.append(lambda _, each, delays_s: sent.add(type(each)) or delays_s)
    run_until(system, 10, 1.0)
    assert sent
    assert sent <= set(types_in_use(config))


def test_any_two_features_meet() -> None:
    features = "crash_model", "reads_from", "frame_bytes_max", "retained_log_bytes_max", "window"
    configs = [_draw_settings(Case(seed, "jpaxos", 5, "swarm"))[-1] for seed in range(300)]
    for pair in combinations((*features, "group_replicas"), 2):
        drawn = Counter(tuple(getattr(config, name) for name in pair) for config in configs)
        ones, others = map(set, zip(*drawn, strict=True))
        assert len(drawn) == len(ones) * len(others) >= 9, pair


@pytest.mark.parametrize("scenario", CATALOGUE)
def test_a_scenario_draws_the_features_that_it_does_not_fix(scenario: str) -> None:
    configs = [_draw_settings(Case(seed, "jpaxos", 3, scenario))[-1] for seed in range(40)]
    for name in ("crash_model", "lagging_replicas", "regions"):
        drawn = {getattr(config, name) for config in configs}
        fixed = CATALOGUE[scenario].settings.get(name)
        assert drawn == {fixed} if isinstance(fixed, str) else len(drawn) > 1, name


def test_skipping_faults_changes_no_other() -> None:
    case = Case(4, "spaxos", 3, "swarm")
    assert run_case(case._replace(skipped_faults=frozenset({0}))).faults == run_case(case).faults
