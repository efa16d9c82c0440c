"""YCSB property files as workloads, and quantities as the docs write them."""

import tomllib
from pathlib import Path

import pytest

from actors.services.workloads import WORKLOADS
from experiments.errors import InputError
from experiments.suite import Suite, parse
from experiments.suite.run_config import RunConfig, check_setting

CORE = "recordcount=1000\nworkload=site.ycsb.workloads.CoreWorkload\nreadallfields=true\n"
MIXES = {
    "ycsb-a": "readproportion=0.5\nupdateproportion=0.5\nrequestdistribution=zipfian",
    "ycsb-d": "readproportion=.95\nupdateproportion=0\ninsertproportion=.05\n"
    "requestdistribution : latest",
    "ycsb-e": "readproportion=0\nupdateproportion=0\nscanproportion=0.95\ninsertproportion=0.05\n"
    "requestdistribution=zipfian\nmaxscanlength=100",
    "ycsb-f": "# F\r\nreadproportion=0.5\r\nupdateproportion=0\r\nreadmodifywriteproportion=0.5\r\n"
    "requestdistribution=zipfian\r\n",
}


def _point(text: str, folder: Path) -> RunConfig:
    (path := folder / "workloadx").write_text(text)
    suite = parse({"name": "x"}, {"workload": str(path)})
    path.unlink()  # The stored suite needs no file.
    return next(Suite.from_toml(suite.to_toml()).points())


@pytest.mark.parametrize("name", MIXES)
def test_the_core_workloads_equal_the_built_in_ones(
    name: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    point = _point(CORE + MIXES[name], tmp_path)
    assert {key: getattr(point, key) for key in WORKLOADS[name]} == WORKLOADS[name]
    assert (point.kv_keys, caplog.text) == (1000, "")


def test_what_cannot_be_honoured_is_named(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    odd = "fieldcount=4", "threadcount=8", "requestdistribution=hotspot"
    point = _point("\n".join([*odd, "fieldlength=50", "insertproportion=0.01"]), tmp_path)
    assert (point.request_bytes, point.kv_writes) == (200, "update")
    assert all(each in caplog.text for each in (*odd, "writes"))


@pytest.mark.parametrize("whole", ["fieldcount=1\nreadallfields=false", "writeallfields=true"])
@pytest.mark.parametrize(
    ("mix", "writes"),
    [("", "put"), ("updateproportion=0\nreadmodifywriteproportion=0.5", "exchange")],
)
def test_a_write_of_all_fields_or_of_the_only_one_replaces_the_record(
    whole: str, mix: str, writes: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    assert _point(f"recordcount=50\n{whole}\n{mix}", tmp_path).kv_writes == writes
    assert caplog.text == ""


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ("readproportion=0\nscanproportion=1", "maxscanlength=1000"),
        ("readproportion=0\nscanproportion=1\nmaxscanlength=10", "maxscanlength=10"),
        ("readproportion=1\nmaxscanlength=10", ""),
    ],
)
def test_a_different_scan_length_is_named_even_if_it_is_the_default(
    text: str, warning: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    _point(text, tmp_path)
    assert warning in caplog.text
    assert bool(caplog.text) == bool(warning)


def test_a_large_file_is_refused_and_not_read_in_part(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="workloadx"):
        _point("recordcount=5\n" + "#\n" * 50_000 + "readproportion=0", tmp_path)


@pytest.mark.parametrize(
    "text",
    ["", "a=b", "readproportion=most", "readproportion=-1", "recordcount=0", "recordcount=1.2.3",
     "readproportion=0\nupdateproportion=0", "fieldlength=1e999"],
)  # fmt: skip
def test_an_invalid_file_is_refused(text: str, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="workloadx"):
        _point(text, tmp_path)


@pytest.mark.parametrize(
    ("key", "text", "value"),
    [
        ("request_bytes", "2 kB", 2000),
        ("request_bytes", "2kb", 2000),
        ("request_bytes", "2 KB", 2000),
        ("kv_keys", "5M", 5_000_000),
        ("request_bytes", "100B", 100),
        ("request_bytes", "1.5KiB", 1536),
        ("egress_mbit_s", "1Gbit", 1000),
        ("egress_mbit_s", "2.5 Gbps", 2500),
        ("egress_mbit_s", "500 kbit/s", 0.5),
        ("disk_mb_s", "125 MB/s", 125),
    ],
)
def test_sizes_and_rates_may_have_their_units(key: str, text: str, value: float) -> None:
    assert check_setting(key, text) == value


@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("request_bytes", "1Mb"),
        ("request_bytes", "1 Kb"),
        ("frame_bytes_max", "64 Mib"),
        ("request_bytes", "5m"),
        ("kv_keys", "5m"),
        ("arrival_rate_rps", "1m requests/s"),
    ],
)
def test_an_ambiguous_unit_is_refused(key: str, text: str) -> None:
    with pytest.raises(InputError, match=key):
        check_setting(key, text)


def test_a_stored_suite_has_plain_numbers_and_no_units() -> None:
    suite = parse({"name": "x", "axes": {"request_bytes": ["1 kB"]}}, {"kv_keys": "2k"})
    stored = tomllib.loads(suite.to_toml())
    assert (stored["axes"]["request_bytes"], stored["base"]["kv_keys"]) == ([1000], 2000)
