"""Values that name a file, a program or code are refused before anything is opened or run."""

from pathlib import Path

import pytest
from msgspec.inspect import StrType

from experiments.suite import self_contained
from experiments.suite.run_config import KINDS, check_setting
from experiments.suite.self_contained import is_settable, read_self_contained


@pytest.fixture
def own_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Enter a folder with valid files of a user. Its code leaves the file `ran` if it is run."""
    monkeypatch.chdir(tmp_path)
    for name, attribute in (("mine", "PROTOCOL"), ("store", "SERVICE"), ("real", "SYSTEM")):
        (tmp_path / f"{name}.py").write_text(f"open('ran', 'w').close()\n{attribute} = None\n")
    (tmp_path / "host.toml").write_text("egress_mbit_s = 10\n")
    (tmp_path / "times.csv").write_text("paris,tokyo,220\n")
    (tmp_path / "workloada").write_text("readproportion=0.5\nupdateproportion=0.5\n")
    return tmp_path


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("protocol", "mine"),
        ("protocol", "mine.py"),
        ("protocol", "mine:PROTOCOL"),
        ("protocol", "real"),
        ("protocol", "ra:ft"),
        ("protocol", "./real.py"),
        ("service", "store"),
        ("service", "store:SERVICE"),
        ("profile", "host.toml"),
        ("profile", "a: b.TOML"),
        ("regions", "times.csv"),
        ("regions", "times.csv: paris, tokyo"),
        ("regions", "a\N{FULLWIDTH FULL STOP}csv: b 10"),  # Its normal form names a file.
        ("workload", "workloada"),
        ("workload", "./workloada"),
        ("workload", "ycsb/a"),
        ("workload", "a: service=kv kv_trace=times.csv"),
        ("workload", "a: service=kv protocol=mine"),
        ("kv_trace", "times.csv"),
        ("protocol_options", "program=./real.py"),
        ("protocol_options", "relay_groups=1 flags = --data-dir"),
        ("protocol_options", "build=."),
        ("protocol_options", "main_class=Mine"),
        ("protocol_options", "listen_on_all=true"),
    ],
)
def test_a_value_that_names_a_file_a_program_or_code_is_refused(
    key: str, value: str, own_files: Path
) -> None:
    with pytest.raises(ValueError, match="terminal"):
        read_self_contained(key, value)
    assert not (own_files / "ran").exists()


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("protocol", "spaxos"),
        ("protocol", "etcd"),
        ("service", "kv"),
        ("profile", "srds12"),
        ("profile", "mine: egress_mbit_s=10"),
        ("regions", "aws-2020"),
        ("regions", "paris tokyo 220"),
        ("workload", "ycsb-a"),
        ("workload", "mine: service=kv kv_keys=10"),
        ("disk", "ssd"),
        ("kv_trace", "none"),
        ("protocol_options", "relay_groups=1 elections=helped"),
        ("request_bytes", "2 kB"),
    ],
)
def test_any_other_value_is_read_as_in_a_suite(key: str, value: str) -> None:
    assert read_self_contained(key, value) == check_setting(key, value)


def test_a_new_setting_that_takes_free_text_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(self_contained, "KINDS", KINDS | {"script": StrType()})
    assert not is_settable("script")
    with pytest.raises(ValueError, match="terminal"):
        read_self_contained("script", "anything")
