"""A sentence that compares protocols names the settings in which they differ."""

from typing import Any

import pytest

from experiments.analysis.sweep import Sweep
from experiments.text.headline import headline_of
from tests.support.sweeps import analysed, speedup_by_hosts


def sweep_with(**by_protocol: tuple[Any, Any]) -> Sweep:
    """Return a sweep over hosts. Each setting has a value for JPaxos, and one for S-Paxos."""

    def results(protocol: str, replicas: int) -> dict[str, Any]:
        own = {key: values[protocol == "spaxos"] for key, values in by_protocol.items()}
        return speedup_by_hosts(protocol, replicas) | own

    return analysed(results, replicas=[3, 5])


def answer_of(sweep: Sweep) -> str:
    return headline_of(sweep, sweep.table()).answer


@pytest.mark.parametrize(
    ("key", "values", "named"),
    [
        ("request_bytes", (1000, 4000), ("1 kB", "4 kB")),
        ("clients", (10, 20), ("10 clients", "20 clients")),
        ("network_delay_ms", (7.0, 9.0), ("7 ms", "9 ms")),
    ],
)
def test_the_answer_names_each_protocols_own_value(
    key: str, values: tuple[Any, Any], named: tuple[str, str]
) -> None:
    answer = answer_of(sweep_with(**{key: values}))
    assert f"JPaxos ({named[0]}" in answer
    assert f"S-Paxos ({named[1]}" in answer


def test_protocols_with_equal_settings_have_only_their_names() -> None:
    answer = answer_of(sweep_with())
    assert "JPaxos" in answer
    assert "(" not in answer
