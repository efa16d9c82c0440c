"""The form warns of entries that are valid, but cannot give the answer that the user wants."""

from pathlib import Path

import pytest

from dashboards.app.form.doubts import doubts
from dashboards.app.form.fields import Entry
from dashboards.app.form.origins import EXAMPLE
from dashboards.app.form.review import ready_to_start, review
from tests.support.facts import numbers

LIMIT, CORES = "p99_limit_ms", "modelled_cores"


def doubts_about(root: Path, **entries: Entry) -> dict[str, str]:
    usual = {"profile": ["ethernet-10mbit"], "network_delay_ms": "5", "load": "auto"}
    result = review(EXAMPLE, EXAMPLE.entries_with(usual | entries), root)
    assert ready_to_start(result), "a doubt never keeps a sweep from starting"
    return doubts(result)


def test_a_limit_below_the_minimum_latency_names_each_protocol_that_must_miss_it(
    tmp_path: Path,
) -> None:
    """JPaxos waits for two round trips of 10 ms, and S-Paxos for three."""
    both, one = (doubts_about(tmp_path, p99_limit_ms=limit)[LIMIT] for limit in ("15", "25"))
    assert {20, 30} <= set(map(float, numbers(both)))
    assert ("JPaxos" in one, "S-Paxos" in one) == (False, True)
    assert doubts_about(tmp_path, p99_limit_ms="31") == {}


def test_a_limit_is_doubted_if_only_some_points_must_miss_it(tmp_path: Path) -> None:
    entries = {"protocol": ["jpaxos"], "network_delay_ms": "1, 20", LIMIT: "50"}
    assert {80, 1, 2} <= set(map(float, numbers(doubts_about(tmp_path, **entries)[LIMIT])))


def test_the_minimum_latency_includes_the_farthest_clients(tmp_path: Path) -> None:
    """From Tokyo to the leader in Virginia takes 152 ms, and to its quorum another 60."""
    entries = {
        "protocol": ["jpaxos"],
        "regions": "aws-2020",
        "network_delay_ms": "0.1",
        LIMIT: "200",
    }
    assert "213" in numbers(doubts_about(tmp_path, replicas="3", **entries)[LIMIT])


def test_a_limit_that_the_load_does_not_use_is_not_doubted(tmp_path: Path) -> None:
    assert doubts_about(tmp_path, p99_limit_ms="1", load="clients", clients="3") == {}


@pytest.mark.parametrize("cores", ["8", "1, 8"])
def test_cores_are_doubted_until_a_cpu_has_a_cost(tmp_path: Path, cores: str) -> None:
    assert doubts_about(tmp_path, modelled_cores=cores).keys() == {CORES}
    assert doubts_about(tmp_path, modelled_cores=cores, cpu_us_per_message="5") == {}
    assert doubts_about(tmp_path, modelled_cores=cores, profile=["srds12"]) == {}
