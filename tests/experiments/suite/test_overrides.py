"""Overrides mean the same, whether a command line or a program gives them."""

from pathlib import Path

import numpy as np
import pytest

from experiments.errors import InputError
from experiments.suite import load_suite, parse
from experiments.suite.overrides import Setting, from_python, remarks, selection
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


@pytest.mark.parametrize(
    ("text", "values", "has_remark"),
    [
        ("request_bytes=[20,100,1kB]", [20, 100, 1000], False),
        ("clients=[50,100,1k]", [50, 100, 1000], False),
        ("clients=[64,128]", [64, 128], False),
        ("clients=[1,000, 2,000]", [1000, 2000], False),
        ("clients=[1,000,2,000]", [1000, 2000], False),
        ("clients=[1,000, 2,500]", [1000, 2500], False),
        ("clients=[3,5, 10,100]", [3, 5, 10, 100], False),
        ("clients=['1,500', '2,500']", [1500, 2500], False),
        ("network_delay_ms=[0,5]", [0, 5], False),
        ("clients=64", [64], False),
        ("clients=64,128", [64_128], True),
        ("clients=64 128", [64_128], True),
        ("clients=10,000", [10_000], True),
        ("clients=[3,500,4,250]", [3, 500, 4, 250], True),
        ("request_bytes=[1, 2, 4 kB]", [1, 2, 4000], True),
    ],
)
def test_a_doubtful_number_or_list_is_read_with_a_remark(
    text: str, values: list[int], has_remark: bool
) -> None:
    key = text.partition("=")[0]
    suite = parse({"name": "x"}, [text])
    assert [getattr(point, key) for point in suite.points()] == values
    assert bool([*remarks([text])]) == has_remark


def test_the_remark_on_one_number_has_the_list_that_it_resembles() -> None:
    (remark,) = remarks(["clients=64,128"])
    assert "64128" in remark
    assert parse({"name": "x"}, [remark.split("'")[1]]).axes == {"clients": [64, 128]}


@pytest.mark.parametrize(
    ("text", "readings"),
    [
        ("clients=[10,250, 20,500]", [[10_250, 20_500], [10, 250, 20, 500]]),
        ("clients=[1,000,500]", [[1_000_500], [1000, 500]]),
        ("clients=[64 128]", [[64_128], [64, 128]]),
        ("network_delay_ms=[0,5, 2]", [[0.5], [0, 5]]),
    ],
)
def test_a_list_with_two_readings_is_refused_with_both(text: str, readings: list[object]) -> None:
    key = text.partition("=")[0]
    with pytest.raises(InputError) as refusal:
        parse({"name": "x"}, [text])
    spellings = str(refusal.value).split('"')[1::2]
    assert [parse({"name": "x"}, [f"{key}=[{each}]"]).axes[key] for each in spellings] == readings


@pytest.mark.parametrize("value", ["0,125", "0,5", "[0,05]", "1,000 200"])
def test_a_decimal_comma_never_separates_thousands(value: str) -> None:
    with pytest.raises(InputError):
        parse({"name": "x"}, [f"network_delay_ms={value}"])


def test_a_selection_has_the_values_of_all_its_texts() -> None:
    assert selection("--hold-out", ["replicas=[3,5]", "replicas=7"]) == {"replicas": [3, 5, 7]}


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


def test_spaces_do_not_change_the_remark_on_a_list_with_one_unit() -> None:
    (tight,), (spaced,) = (
        remarks([f"network_delay_ms={text}"]) for text in ("[100,200,500us]", "[100, 200, 500us]")
    )
    assert tight.partition(" is read")[2] == spaced.partition(" is read")[2]
