"""Files of YCSB's properties as workloads, and quantities as the docs write them."""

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
def test_the_core_workloads_are_ours_of_the_same_name(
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
