"""Groups the built-in suites by their subject, for `paxoscope list` and the dashboard."""

import tomllib
from functools import cache
from pathlib import Path
from typing import NamedTuple

from experiments.suite.definition import split_description
from experiments.suite.parsing import built_in_suites


class Subject(NamedTuple):
    """What some built-in suites are about."""

    title: str
    names: tuple[str, ...] = ()
    """The suites to try first, in this order. The short list of suites has only these."""
    folder: str = ""
    """The folder of its other suites, below experiments/suites."""

    def has(self, path: Path) -> bool:
        """Return whether the suite in this file belongs to the subject."""
        return path.stem in self.names or path.parent.name == self.folder


QUESTIONS = Subject(
    "Questions",
    (
        "gain_and_price", "more_hosts", "larger_requests", "batch_size", "expensive_execution",
        "wan", "packet_loss", "uneven_clients", "leader_failure",
    ),
)  # fmt: skip
"""Short simulations whose descriptions are the questions that they answer."""

ON_CLUSTER = Subject("Your cluster", ("leader_cpu", "leader_link", "real_hosts"))
"""Suites that measure the machines of a Ray cluster."""

SUBJECTS = (
    Subject("First steps", ("intro", "demo")),
    QUESTIONS,
    Subject("Offloading the leader", ("designs",), "protocol_family"),
    Subject("Workloads and regions", ("regions", "ycsb", "reads"), "key_value"),
    Subject(
        "Faults",
        (
            "failover", "leader_crash", "follower_crash", "coordinator_crash", "false_suspicion",
            "partition", "partial_partitions", "rolling_restart", "node_loss",
        ),
        "faults",
    ),
    Subject("Real systems", ("etcd", "etcd_peaks", "java_paxos")),
    Subject("This machine", ("bench", "throughput", "transport")),
    ON_CLUSTER,
    Subject("Settings", ("tuning", "ethernet_100mbit")),
    Subject("The S-Paxos paper", folder="srds12"),
    Subject("Model validation", folder="validation"),
)  # fmt: skip

_OTHERS = Subject("Other suites")


@cache
def suites_by_subject() -> dict[str, dict[str, str]]:
    """Return the first line of each suite's description, by subject title and suite name."""
    built_in = built_in_suites()
    first_names = [name for subject in SUBJECTS for name in subject.names]
    grouped: dict[str, dict[str, str]] = {subject.title: {} for subject in SUBJECTS}
    for name in dict.fromkeys([*first_names, *built_in]):
        path = built_in[name]
        subject = next((subject for subject in SUBJECTS if subject.has(path)), _OTHERS)
        summary, _ = _description_in(path)
        grouped.setdefault(subject.title, {})[name] = summary
    return grouped


@cache
def description_of(name: str) -> tuple[str, str]:
    """Return the first line of a built-in suite's description, and its introduction."""
    return _description_in(built_in_suites()[name])


def _description_in(path: Path) -> tuple[str, str]:
    return split_description(tomllib.loads(path.read_text("utf-8"))["description"])
