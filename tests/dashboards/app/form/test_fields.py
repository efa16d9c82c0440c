"""A typed list is read as it was meant, or refused."""

import pytest

from dashboards.app.form.fields import COMMON_KEYS, FIELDS, FURTHER_KEYS, entry_of, read_entry
from experiments.suite.run_config import RunConfig, Value


@pytest.mark.parametrize(
    ("key", "text", "values"),
    [
        ("clients", "64, 128", [64, 128]),
        ("clients", " 64 ; 128, ", [64, 128]),
        ("clients", "[64, 128]", [64, 128]),
        ("clients", "1,000", [1000]),
        ("clients", "1 000", [1000]),
        ("clients", "1,000, 2,000", [1000, 2000]),
        ("clients", "1,000,2,000", [1000, 2000]),
        ("clients", "1,000, 2,500", [1000, 2500]),
        ("clients", "[64,128]", [64, 128]),
        ("request_bytes", "20,100,1kB", [20, 100, 1000]),
        ("clients", "10,100,1000", [10, 100, 1000]),
        ("clients", "1k 2k", [1000, 2000]),
        ("clients", "", []),
        ("clients", "auto", []),
        ("clients", "Auto", []),
        ("replicas", "3,5", [3, 5]),
        ("replicas", "3 5 7", [3, 5, 7]),
        ("request_bytes", "1kB 2kB", [1000, 2000]),
        ("request_bytes", "1 kB 2 KiB", [1000, 2048]),
        ("request_bytes", "1kB,2kB", [1000, 2000]),
        ("request_bytes", "512, 1 kB, 1.5 kB", [512, 1000, 1500]),
        ("request_bytes", "512 B, 1 kB", [512, 1000]),
        ("request_bytes", "100, 200 bytes", [100, 200]),
        ("network_delay_ms", "0.1,0.5", [0.1, 0.5]),
        ("network_delay_ms", "500 µs, 1 s", [0.5, 1000]),
        ("arrival_rate_rps", "closed loop, 2 k requests/s", [0, 2000]),
        ("hosts_down", "3, 4 | none", ["3 4", ""]),
        ("faults", "1 cut host 0; 2 heal | none", ["1 cut host 0; 2 heal", ""]),
        ("precision", "5%", [5]),
    ],
)
def test_an_unambiguous_list_is_parsed(key: str, text: str, values: list[Value]) -> None:
    assert read_entry(key, text) == values


@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("clients", "64,128"),
        ("clients", "64 128"),
        ("clients", "100,200,400"),
        ("clients", "1,000,200"),
        ("clients", "10,250, 20,500"),
        ("clients", "5.000"),
        ("clients", "1-5"),
        ("clients", "5..1"),
        ("clients", "1000, 1,000"),
        ("clients", "3, auto"),
        ("request_bytes", "1, 2, 4 kB"),
        ("request_bytes", "1 2 4 kB"),
        ("request_bytes", "1,5 kB"),
        ("request_bytes", "1kB2kB"),
        ("request_bytes", "1 ms"),
        ("network_delay_ms", "0,5"),
        ("network_delay_ms", "0,125"),
        ("repeats", "3, 5"),
        ("repeats", "0"),
        ("clients", "1" * 20_000),
    ],
    ids=lambda text: text[:20],
)
def test_an_ambiguous_or_invalid_list_is_refused(key: str, text: str) -> None:
    with pytest.raises(ValueError, match=r"\w"):
        read_entry(key, text)


def test_the_error_shows_how_to_write_each_reading() -> None:
    with pytest.raises(ValueError, match="64,128") as raised:
        read_entry("clients", "64,128")
    spellings = str(raised.value).split('"')[1::2]
    assert [read_entry("clients", text) for text in spellings] == [[64128], [64, 128]]


def test_every_setting_has_a_field_that_reads_its_default() -> None:
    assert FIELDS.keys() - {*COMMON_KEYS, *FURTHER_KEYS} == {"kv_trace"}
    for key in FIELDS.keys() & set(RunConfig.__struct_fields__):
        default = getattr(RunConfig(), key)
        assert read_entry(key, entry_of(key, [default])) == [default], key


def test_a_field_accepts_the_list_that_its_error_message_suggests() -> None:
    values = ["follower link 25%", "leader link 50%"]
    with pytest.raises(ValueError, match="write") as error:
        read_entry("slow_hosts", ", ".join(values))
    assert read_entry("slow_hosts", str(error.value).rpartition("write ")[2]) == values
    assert read_entry("slow_hosts", '["", "leader link 50%"]') == ["", values[1]]
