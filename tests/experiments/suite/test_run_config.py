"""Values of settings: as people write them, and as Paxoscope shows them."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.inspect import FloatType, IntType, LiteralType

from actors.host_limits.profiles import DISKS, PROFILES
from actors.notation.formatting import format_value
from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.services.workloads import WORKLOADS
from experiments.suite import parse
from experiments.suite.lengths import rounded_up_s
from experiments.suite.run_config import KINDS, check_setting
from experiments.text.setting_names import value_texts

TEXTS = {
    "slow_hosts": ["", "follower link 25%", "leader cpu 50%; 2 disk 10%"],
    "protocol": [*PROTOCOLS.built_in()],
    "protocol_options": ["", "relay_groups=3", "a=1 b=2"],
    "service": [*SERVICES.built_in()],
    "profile": [*PROFILES],
    "disk": [*DISKS],
    "workload": [*WORKLOADS],
    "regions": ["", "aws-2020", "paris tokyo 220.5", "a b 1000, a c 2, b c 3"],
    "kv_trace": ["", "trace.csv"],
    "hosts_down": ["", "0", "3 4"],
    "faults": ["", "2 kill host leader", "1..2 every 3 slow host 0 by 2000ms; +1 heal"],
    "host_labels": ["", "a=b", "a!=b,c=d; ; e=f"],
    "client_labels": ["", "a=b", "a!=b,c=d"],
}


def values(key: str) -> st.SearchStrategy[Any]:
    match KINDS[key]:
        case IntType(ge=low, le=high):
            return st.integers(low, high)
        case FloatType(ge=low, le=high):
            return st.floats(low, high)
        case LiteralType(values=names):
            return st.sampled_from([*names])
    return st.sampled_from(TEXTS[key])


@pytest.mark.parametrize("key", [key for key in KINDS if key != "case"])
@given(data=st.data())
@pytest.mark.sampled(every=10, first=2)
def test_every_value_is_accepted_as_it_is_shown(
    tmp_path_factory: pytest.TempPathFactory, key: str, data: st.DataObject
) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder := tmp_path_factory.getbasetemp())
        (folder / "trace.csv").write_text("operation,key,size\nput,a,1\n")
        value = check_setting(key, data.draw(values(key)))
        value = rounded_up_s(key, value) or value  # A suite has lengths of whole bins.
        shown = format_value(value)
        assert parse({"name": "x", "base": {key: shown}}).base[key] == pytest.approx(value)
        assert parse({"name": "x"}, [f"{key}={shown}"]).base[key] == pytest.approx(value)
        if value and not isinstance(value, str):
            in_figures = value_texts(key, [value])[value]
            assert check_setting(key, in_figures) == pytest.approx(value)


@pytest.mark.parametrize(
    ("key", "written", "value"),
    [
        ("clients", "1,000", 1000),
        ("clients", " 10 000 ", 10000),
        ("clients", "1\u202f000", 1000),
        ("clients", "10k", 10000),
        ("clients", 1e4, 10000),
        ("seed", "9,223,372,036,854,775,807", (1 << 63) - 1),
        ("suspect_timeout_ms", "2 s", 2000.0),
        ("duration_s", "500ms", 0.5),
        ("cpu_us_per_message", "0.07 ms", 70.0),
        ("cpu_us_per_message", "5 \u00b5s", 5.0),
        ("frame_bytes_max", "64 MiB", 64 << 20),
        ("egress_mbit_s", "1 Gbit/s", 1000.0),
        ("kv_get_fraction", "95%", 0.95),
        ("arrival_rate_rps", "20k requests/s", 20_000.0),
        ("protocol", "S-Paxos", "spaxos"),
        ("protocol", "MultiPaxos", "multipaxos"),
        ("profile", "Ethernet 100 Mbit", "ethernet-100mbit"),
        ("workload", "YCSB A", "ycsb-a"),
        ("backend", "Simulation", "simulation"),
        ("crash_model", "crash-stop", "crash_stop"),
        ("faults", "None", ""),
        ("regions", "aws-2020 ", "aws-2020"),
    ],
)
def test_a_setting_may_be_written_in_several_ways(key: str, written: object, value: object) -> None:
    assert check_setting(key, written) == value


def test_a_user_protocol_is_found_by_its_label(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("chain_ft.py").write_text("PROTOCOL = None")
    assert PROTOCOLS.name_of("Chain FT") == "chain_ft"
    Path("JPaxos.py").write_text("PROTOCOL = None")
    assert [PROTOCOLS.name_of(label) for label in ("jpaxos", "JPaxos")] == ["jpaxos", "JPaxos"]


def test_a_file_named_like_a_built_in_protocol_is_still_found_by_its_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("spaxos.py").write_text("PROTOCOL = None")
    Path("chain.py").write_text("PROTOCOL = None")
    names = [PROTOCOLS.name_of(path) for path in ("spaxos.py", "chain.py")]
    assert names == ["spaxos:PROTOCOL", "chain"]
