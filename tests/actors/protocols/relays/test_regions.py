"""Relay groups and grids follow the distance between regions, not the order of their names."""

import math
import random
from collections.abc import Mapping
from itertools import combinations

import pytest

from actors.checker.recorder import Recorder
from actors.checker.scenarios import Case, run_case
from actors.protocols.clients.regions import parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import quorums_of
from actors.protocols.relays.compartmentalized import RegionalGrid
from actors.protocols.relays.pigpaxos import split
from actors.simulation.network import Network
from actors.simulation.run import simulate_run
from actors.simulation.system import System


def groups(leader: int = 0, count: int = 2, **settings: object) -> list[list[int]]:
    config = WorkloadConfig(**settings)
    return [[each.number for each in group] for group in split(leader, config, count)]


def test_without_regions_the_followers_are_dealt_out_in_turn() -> None:
    assert groups(replicas=7) == [[1, 3, 5], [2, 4, 6]]
    assert groups(leader=2, count=3, replicas=9) == [[0, 4, 7], [1, 5, 8], [3, 6]]


@pytest.mark.parametrize(
    ("leader", "nearest"), [(0, {"california", "oregon"}), (1, {"oregon", "virginia"})]
)
def test_the_first_group_is_the_fastest_for_its_leader(leader: int, nearest: set[str]) -> None:
    first, _ = groups(leader, replicas=5, regions="aws-2020")
    assert {*map(parse("aws-2020").name, first)} == nearest


def test_hosts_of_one_region_share_a_group() -> None:
    found = groups(replicas=7, regions="a b 50, a c 60, b c 80, a d 70, b d 90, c d 5")
    assert sorted(map(sorted, found)) == [[1, 4, 5], [2, 3, 6]]


@pytest.mark.parametrize("replicas", [1, 3, 5, 7, 9, 25])
@pytest.mark.parametrize("count", [0, 1, 2, 3])
def test_regions_change_neither_the_sizes_of_groups_nor_who_is_in_one(
    replicas: int, count: int
) -> None:
    plain = groups(count=count, replicas=replicas)
    nearby = groups(count=count, replicas=replicas, regions="aws-2021")
    assert [*map(len, nearby)] == [*map(len, plain)]
    assert sorted(each for group in nearby for each in group) == sorted(
        each for group in plain for each in group
    )


@pytest.mark.parametrize("replicas", [3, 5, 7, 9])
def test_in_regions_every_row_still_meets_every_column(replicas: int) -> None:
    grid, everyone = (
        RegionalGrid(WorkloadConfig(replicas=replicas, regions="aws-2021")),
        2**replicas,
    )
    assert grid.can_promise(everyone - 1)
    for some in range(everyone):
        assert not (grid.can_promise(some) and grid.can_decide(everyone - 1 - some))


def test_the_farthest_host_is_left_out_of_the_grid() -> None:
    grid = RegionalGrid(WorkloadConfig(replicas=5, regions="aws-2021"))
    names = {parse("aws-2021").name(host) for column in grid.columns for host in column}
    assert names == {"ireland", "canada", "california", "singapore"}


def test_the_checker_holds_replicas_in_regions_to_the_grid_that_they_use() -> None:
    config = WorkloadConfig(protocol="compartmentalized", replicas=5, regions="aws-2021", clients=1)
    recorder = Recorder(config, lambda: 0.0)
    used = System(config, recorder=recorder).replicas[0].ordering.quorums
    assert recorder.history().quorums.columns == used.columns


@pytest.mark.parametrize("column", [0, 1])
def test_a_leader_in_regions_stays_while_it_reaches_a_declared_column(column: int) -> None:
    """The checker cuts all other links of a leader, and then expects it to stay."""
    config = WorkloadConfig(protocol="compartmentalized", replicas=5, regions="aws-2021", clients=1)
    system = System(config, Network(0.02, 0.02))
    for host in {1, 2, 3, 4} - {*quorums_of(config).columns[column]}:
        system.cut(0, host)
    system.world.run(3 * config.suspect_timeout_ms / 1e3)
    assert {status.view for status in system.statuses.values()} == {0}
    assert system.completed > 0


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize("protocol", ["compartmentalized", "pigpaxos", "spaxos"])
@pytest.mark.parametrize("scenario", ["isolated", "connections"])
def test_cases_in_regions_raise_no_false_alarm(protocol: str, scenario: str) -> None:
    assert run_case(Case(1, protocol, 5, scenario)).problems == []


def measure(protocol: str, places: Mapping[str, tuple[float, float]]) -> tuple[float, float]:
    """Return the number of replies and their mean latency. Each place has a host and a client."""
    config = WorkloadConfig(
        protocol=protocol,
        regions=", ".join(
            f"{one} {other} {1 + math.dist(places[one], places[other]):.1f}"
            for one, other in combinations(places, 2)
        ),
        replicas=len(places),
        client_actors=len(places),
        clients=len(places),
        network_delay_ms=0.1,
        window=64,
        retransmit_timeout_ms=1000,
        catch_up_delay_ms=1000,
    )
    tables = simulate_run(config, load_s=4).latencies.values()
    replies = sum(table.completed.sum() for table in tables)
    return replies, sum(table.latency_sum_s.sum() for table in tables) / replies


@pytest.mark.parametrize("protocol", ["pigpaxos", "pigraft", "compartmentalized"])
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.long
def test_the_order_of_the_followers_regions_moves_no_result_by_5_percent(
    protocol: str, seed: int
) -> None:
    rng = random.Random(seed)
    leader, *others = [
        (f"region-{number}", (rng.uniform(0, 200), rng.uniform(0, 100)))
        for number in range((5, 7, 9, 5)[seed])
    ]
    written = measure(protocol, dict([leader, *others]))
    for _ in range(2):
        rng.shuffle(others)
        assert measure(protocol, dict([leader, *others])) == pytest.approx(written, rel=0.05)


def test_a_group_of_three_tolerates_as_many_crashes_as_three_hosts() -> None:
    settings = {"protocol": "compartmentalized", "regions": "a b 20, a c 60, b c 50"}
    grouped = quorums_of(WorkloadConfig(**settings, replicas=9, groups=0, group_replicas=3))
    alone = quorums_of(WorkloadConfig(**settings, replicas=3))
    assert grouped.crashes_tolerated == alone.crashes_tolerated
