"""A range stands for its values, in a suite, in `--set` and in the form."""

import pytest

from dashboards.app.form import fields
from experiments.errors import InputError
from experiments.suite import parse


@pytest.mark.parametrize(
    ("key", "text", "values"),
    [
        ("replicas", "3..11:2", [3, 5, 7, 9, 11]),
        ("replicas", "3 .. 8 : 2", [3, 5, 7]),
        ("clients", "1..3", [1, 2, 3]),
        ("clients", "1..1000:x10", [1, 10, 100, 1000]),
        ("clients", "[1, 10..30:10]", [1, 10, 20, 30]),
        ("request_bytes", "1kB..3kB:1kB", [1000, 2000, 3000]),
        ("network_delay_ms", "0.1..0.3:0.1", [0.1, 0.2, 0.3]),
    ],
)
def test_a_range_is_the_same_list_everywhere(key: str, text: str, values: list) -> None:
    assert parse({"name": "a"}, [f"{key}={text}"]).axes == {key: values}
    in_file = text.strip("[]").split(", ")
    assert parse({"name": "a", "axes": {key: in_file}}).axes == {key: values}
    assert fields.read_entry(key, text) == values


@pytest.mark.parametrize(
    "text",
    [
        "5..1",
        "1..5:0",
        "1..5:-1",
        "0..8:x2",
        "1..8:x1",
        "1..",
        "a..b",
        "1..1e9",
        "1...5",
        "1..4k:1",
        "1k..4k",
        "0.1..0.5",
    ],
)
def test_a_wrong_range_is_refused_with_its_setting(text: str) -> None:
    with pytest.raises(InputError, match="clients"):
        parse({"name": "a"}, [f"clients={text}"])


def test_a_case_takes_no_range() -> None:
    with pytest.raises(InputError, match="axes"):
        parse({"name": "a", "cases": {"some": {"clients": "1..3"}}})


def test_the_times_of_a_fault_are_no_range() -> None:
    faults = "0.5..1.5 kill host leader"
    assert parse({"name": "a", "base": {"faults": faults}}).base == {"faults": faults}


@pytest.mark.parametrize(
    ("key", "text", "value_count"),
    [
        ("loss_fraction", "0%..5%:1", 6),
        ("network_delay_ms", "100us..500us:100", 5),
        ("request_bytes", "1kB..4kB:1", 4),
    ],
)
def test_an_ambiguous_step_is_refused_with_the_range_that_was_meant(key, text, value_count) -> None:
    with pytest.raises(InputError) as error:
        parse({"name": "a"}, [f"{key}={text}"])
    suggested = str(error.value).split()[-1]
    assert len(parse({"name": "a"}, [f"{key}={suggested}"]).axes[key]) == value_count


@pytest.mark.parametrize(
    ("key", "text", "value_count", "remark_count"),
    [
        ("request_bytes", "1kB..4kB:500", 7, 1),
        ("loss_fraction", "0%..5%:0.01", 6, 1),
        ("clients", "1..5:10", 1, 1),
        ("network_delay_ms", "1ms..3ms:1", 3, 0),
    ],
)
def test_a_surprising_step_keeps_its_meaning_and_is_reported(
    key, text, value_count, remark_count, caplog
) -> None:
    assert len(parse({"name": "a", "axes": {key: text}}).axes[key]) == value_count
    assert len(caplog.records) == remark_count
