"""Overrides mean the same, whether a command line or a program gives them."""

from pathlib import Path

import numpy as np
import pytest

from experiments.errors import InputError
from experiments.suite import load_suite
from experiments.suite.overrides import Setting, from_python
from experiments.suite.parsing import load_possible


@pytest.mark.parametrize(
    ("key", "value", "text"),
    [
        ("clients", np.logspace(0, 2, 3), "[1, 10, 100]"),
        ("clients", np.geomspace(2, 32, 5), "[2, 4, 8, 16, 32]"),
        ("clients", [np.int64(3), np.float32(30)], "[3, 30]"),
        ("clients", range(3, 5), "[3, 4]"),
        ("repeats", 3.0, "3"),
        ("duration_s", np.float64(2), "2"),
        ("peak", np.True_, "true"),
        ("protocol", ("S-Paxos", "raft"), "[spaxos, raft]"),
        ("case", "this machine", "this machine"),
    ],
)
def test_a_python_value_gives_the_same_suite_as_its_text(
    key: str, value: Setting, text: str
) -> None:
    assert load_suite("demo", from_python({key: value})) == load_suite("demo", [f"{key}={text}"])


@pytest.mark.parametrize("clients", [np.logspace(0, 1, 3), np.inf, np.nan, [[1]], {"a": 1}])
def test_a_number_of_clients_that_is_not_whole_is_refused(clients: Setting) -> None:
    with pytest.raises(InputError, match="clients = "):
        load_suite("demo", from_python({"clients": clients}))


def test_a_path_becomes_a_text() -> None:
    assert from_python({"kv_trace": [Path("a.csv")]}) == {"kv_trace": ["a.csv"]}


def test_only_selected_cases_are_reported_as_impossible(tmp_path: Path) -> None:
    """Virtual time needs a delay."""
    path = tmp_path / "s.toml"
    path.write_text("[cases]\na = {clients = 1}\nb = {clients = 2}\nc = {network_delay_ms = 1}")
    suite, (reason,) = load_possible(str(path), {"backend": "simulation", "case": ["a", "c"]})
    assert [*suite.cases] == ["c"]
    assert "case 'a'" in reason
    with pytest.raises(InputError, match="case = 'd'"):
        load_possible(str(path), {"backend": "simulation", "case": ["c", "d"]})
