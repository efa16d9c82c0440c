"""A keyword means the same in any letter case, and so gives the same run ids."""

from pathlib import Path
from typing import Any

import pytest

from experiments.errors import InputError
from experiments.suite import Suite, expand, parse
from experiments.suite.overrides import from_python

BASE = {"backend": "simulation", "profile": "srds12", "protocol": "raft"}

OF_SUITE = [
    ("load", "auto"),
    ("subject", "replicas"),
    ("measure", "latency_ms_p99"),
    ("percentile", "p99.9"),
]
OF_RUNS = [
    ("clients", "auto"),
    ("window", "auto"),
    ("protocol", "auto"),
    ("crash_model", "auto"),
    ("ingress_mbit_s", "uplink"),
    ("arrival_rate_rps", "closed loop"),
    ("hot_host_fraction", "even"),
    ("hosts_down", "hosts 1 and 2"),
    ("protocol_options", "default options"),
    ("clients", "4..16:x2"),
    ("backend", "simulation"),
    ("faults", "1 kill host leader"),
    ("regions", "aws-2020: tokyo, oregon"),
    ("disk", "ssd"),
]


def in_file(key: str, value: Any) -> Suite:
    if key in dict(OF_SUITE):
        return parse({"name": "x", "base": BASE, key: value})
    return parse({"name": "x", "base": BASE | {key: value}})


@pytest.mark.parametrize("spell", [str.upper, str.title])
@pytest.mark.parametrize(("key", "keyword"), [*OF_SUITE, *OF_RUNS])
def test_files_options_and_python_take_a_keyword_in_any_case(
    key: str, keyword: str, spell: Any
) -> None:
    document, written = {"name": "x", "base": BASE}, spell(keyword)
    expected = in_file(key, keyword)
    assert in_file(key, written) == expected
    assert parse(document, [f"{key}={written}"]) == expected
    assert parse(document, from_python({key: written})) == expected


def test_a_keyword_of_a_protocols_option_gives_the_same_run_ids_in_any_case() -> None:
    upper, lower = (in_file("protocol_options", f"elections={e}") for e in ("HELPED", "helped"))
    assert [run.run_id for run in expand(upper)] == [run.run_id for run in expand(lower)]


def test_automatic_clients_keep_the_automatic_load_in_any_case() -> None:
    assert parse({"name": "x", "load": "auto", "base": BASE}, ["clients=AUTO"]).load == "auto"


def test_a_name_of_the_users_is_no_keyword(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("AUTO").write_text("op,key,size\nput,a,8\n")
    base = {"case": "Auto", "kv_trace": "AUTO", "protocol_options": "program=/opt/Etcd"}
    suite = parse({"name": "AUTO", "base": base})
    assert suite.name == "AUTO"
    assert suite.base == base | {"kv_trace": str(Path("AUTO").resolve())}


def test_an_unknown_keyword_is_quoted_as_it_was_written() -> None:
    with pytest.raises(InputError, match="'HIGH'"):
        in_file("load", "HIGH")
