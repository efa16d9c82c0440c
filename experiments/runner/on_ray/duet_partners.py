"""Chooses the runs that take place together as a duet."""

from collections import defaultdict
from collections.abc import Iterable
from itertools import zip_longest

from msgspec.structs import replace

from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig


def duets_of(runs: Iterable[RunSpec]) -> list[list[RunSpec]]:
    """Return runs in duets, in their order. Each has at most one run of each protocol.

    Partners have equal settings, but their own clients. With several loads, the lowest of
    each protocol are partners, and so on.
    """
    alike: defaultdict[RunConfig, defaultdict[str, list[RunSpec]]]
    alike = defaultdict(lambda: defaultdict(list))
    for run in runs:
        shared = replace(run.config, protocol="", case="", own_files="", clients=1)
        alike[shared][run.config.protocol].append(run)
    return [
        sorted(filter(None, partners), key=lambda run: run.config.protocol)
        for by_protocol in alike.values()
        for partners in zip_longest(*map(_by_load, by_protocol.values()))
    ]


def _by_load(runs: list[RunSpec]) -> list[RunSpec]:
    return sorted(runs, key=lambda run: run.config.clients)
