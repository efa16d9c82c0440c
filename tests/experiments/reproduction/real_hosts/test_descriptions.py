"""A measurement claims only the placement and the cores that its runs had."""

import math

import pandas as pd
import pytest

from experiments.reproduction.real_hosts import survey
from experiments.reproduction.real_hosts.descriptions import describe_hardware
from experiments.reproduction.real_hosts.hardware import Hardware
from tests.experiments.reproduction.real_hosts.made_up import cluster, laptop, machines

RUN = {
    "outcome": "ok",
    "safety": "ok",
    "os": "Linux",
    "replicas": 3,
    "nodes": 3,
    "clients_apart": 1,
    "cores_kept_awake": math.nan,
}


def described(found: Hardware, **second_run: object) -> str:
    return " ".join(describe_hardware(found, {"real_links": pd.DataFrame([RUN, RUN | second_run])}))


@pytest.mark.parametrize(
    ("run", "is_claimed"),
    [
        ({}, True),
        ({"outcome": "failed", "nodes": 0}, True),
        ({"nodes": 2}, False),
        ({"clients_apart": 0}, False),
        ({"clients_apart": math.nan}, False),
    ],
)
def test_own_nodes_are_claimed_only_if_all_valid_runs_had_them(run: dict, is_claimed: bool) -> None:
    assert ("dedicated node" in described(cluster(), **run)) == is_claimed


@pytest.mark.parametrize("claim", ["pinned", "physical"])
def test_exclusive_cores_are_not_claimed_on_wsl(claim: str) -> None:
    pinned = survey.of_machine(*machines(1, 16), slowness=1)
    assert claim in described(pinned)
    assert claim not in described(pinned, os="Linux-6.6.87.2-microsoft-standard-WSL2-x86_64")


def test_link_runs_with_more_hosts_are_counted() -> None:
    bed = laptop(2, slowness=10, is_root=True)
    assert (bed.hosts_max, bed.hosts_apart_max) == (3, 7)
    assert "7" not in described(bed)
    assert "7" in described(bed, replicas=7)
