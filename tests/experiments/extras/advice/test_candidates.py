"""The changes that need only a setting, against arithmetic."""

import random
from itertools import combinations

import pytest

from actors.protocols.clients import regions
from experiments.extras.advice.computing import tuned_config
from experiments.suite.run_config import first_conflict
from tests.experiments.extras.advice.questions import computed, named

BUILT = ["relays", "shared dissemination", "rotating owners", "groups", "groups of three"]


@pytest.mark.system
@pytest.mark.sampled(every=6, first=1)
@pytest.mark.parametrize(
    ("given", "cheap"),
    [
        ({}, []),
        ({"crashes": 2}, []),
        ({"crashes": 1}, ["3 replicas"]),
        ({"crashes": 0}, ["3 replicas"]),
        ({"crashes": 2, "replicas": 9}, ["5 replicas"]),
        ({"regions": "aws-2021"}, ["leader in canada"]),
        ({"workload": "ycsb-b"}, ["reads at the leader", "reads at followers"]),
        (
            {"workload": "ycsb-b", "crashes": 1},
            ["reads at the leader", "reads at followers", "3 replicas", "settings combined"],
        ),
    ],
)
def test_each_cheap_change_that_applies_is_a_row(given: dict, cheap: list[str]) -> None:
    table = computed(**given).table
    assert table["design"].tolist() == ["one leader", *cheap, *BUILT]
    assert table["design"][table["needs_building"]].tolist() == BUILT


@pytest.mark.long
def test_raft_on_three_of_five_hosts_is_enough_for_40_000_requests() -> None:
    advice = computed(request_bytes=1000, crashes=1, one_order=True, load_rps=40_000)
    assert advice.recommended.name == "3 replicas"


@pytest.mark.long
def test_reads_at_followers_beat_shared_dissemination_on_slow_links() -> None:
    """Each of five uplinks sends replies of about 1,000 bytes to the 95% that are reads."""
    advice = computed({"kv_keys": 500}, link_mbit_s=20, request_bytes=None, workload="ycsb-b")
    assert advice.recommended.name == "reads at followers"
    assert advice.recommended.peak_rps == pytest.approx(5 * 20e6 / 8 / 950, rel=0.06)


@pytest.mark.long
def test_a_setting_of_the_user_stays_in_every_design() -> None:
    given = {"window": 7, "batch_bytes_max": 9000, "batch_delay_ms": 1.5}
    advice = computed(given, regions="aws-2020", load_rps=1000)
    assert all(given.items() <= design.tuning.items() for design in advice.designs)


@pytest.mark.long
def test_large_requests_get_large_batches() -> None:
    advice = computed(replicas=9, link_mbit_s=10_000, request_bytes=64_000)
    assert advice.recommended.name == "shared dissemination"
    assert advice.recommended.batch_bytes >= 8 * 64_000
    assert advice.recommended.peak_rps > 7400


@pytest.mark.long
def test_the_minimum_latency_is_the_round_trips_to_the_leader_and_its_quorum() -> None:
    advice = computed(regions="aws-2021", p99_ms=1000, crashes=1)
    in_ireland, _ = named(advice, "one leader").under_load
    in_canada, without_one = named(advice, "leader in canada").under_load
    assert in_ireland.least_ms == pytest.approx(180.6 + 135.9, abs=1)
    assert in_canada.least_ms == pytest.approx(206 + 78.6, abs=1)
    assert in_canada.least_ms < without_one.least_ms


@pytest.mark.sampled(every=8, first=1)
@pytest.mark.parametrize("seed", range(8))
def test_no_design_moves_a_host_or_a_client_to_another_region(seed: int) -> None:
    draw = random.Random(seed)
    names = "abcde"[: draw.choice((2, 3, 5))]
    pairs = combinations(names, 2)
    text = ", ".join(f"{one} {other} {draw.randrange(10, 200)}" for one, other in pairs)
    given = regions.parse(text)
    replicas = draw.choice((3, 5, 7))
    advice = computed(replicas=replicas, regions=text, p99_ms=900, crashes=draw.choice((None, 1)))
    hosts = [given.name(host) for host in range(replicas)]
    for design in advice.designs:
        for state in design.under_load:
            config = tuned_config(advice.question, design, state.settings)
            assert not first_conflict(config)
            table = regions.parse(config.regions)
            placed = [table.name(host).partition("#")[0] for host in range(config.replicas)]
            assert all(placed.count(name) <= hosts.count(name) for name in placed)
            assert sorted(map(table.name, range(config.client_actors))) == list(names)
            for one, other in combinations(range(config.replicas), 2):
                delay_ms = given.delay_ms(names.index(placed[one]), names.index(placed[other]))
                assert table.delay_ms(one, other) == pytest.approx(delay_ms, abs=0.001)


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(("p99_ms", "moves_leader"), [(None, False), (700, False), (330, True)])
def test_fewer_replicas_keep_their_leader_unless_the_latency_needs_another(
    p99_ms: float | None, moves_leader: bool
) -> None:
    hosts = {"regions": "aws-2021", "link_mbit_s": 100, "request_bytes": 3000}
    chosen = computed(**hosts, crashes=1, load_rps=1500, p99_ms=p99_ms).recommended
    assert chosen.name == "3 replicas"
    assert chosen.is_steered == moves_leader
    assert (chosen.host_regions[0] != "ireland") == moves_leader
