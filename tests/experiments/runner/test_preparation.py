"""Every way into a sweep prepares it alike."""

import pytest

import paxoscope
from experiments.runner.preparation import prepare_sweep
from experiments.storage.notes import read_notes
from tests.support.fake_backend import FakeBackend, use_fake_backends
from tests.support.fake_reproduction import invoke


@pytest.fixture
def suite_file(tmp_path):
    use_fake_backends(lambda _: FakeBackend())
    return paxoscope.run(protocol="raft", window=2, out=tmp_path / "first").folder / "suite.toml"


@pytest.mark.parametrize(
    "start",
    [
        lambda suite, out: paxoscope.run(suite, out=out),
        lambda suite, out: invoke("run", str(suite), "--out", str(out), "--no-report"),
    ],
    ids=["python", "command"],
)
def test_a_rerun_gets_a_parent_but_a_continued_sweep_does_not(suite_file, tmp_path, start):
    for name, parent in {"again": "first", "first": "", "far/away": ""}.items():
        start(suite_file, tmp_path / name)
        assert paxoscope.load(tmp_path / name)
        assert read_notes(tmp_path / name).parent == parent


def test_a_folder_inside_its_origin_has_no_parent(suite_file):
    assert prepare_sweep(str(suite_file), suite_file.with_name("again")).parent is None


def test_a_linked_origin_is_the_parent_under_the_name_of_its_link(suite_file, tmp_path):
    (root := tmp_path / "root").mkdir()
    (root / "link").symlink_to(suite_file.parent)
    assert str(prepare_sweep(str(root / "link/suite.toml"), root / "again").parent) == "link"
    assert not (root / "again").exists()


@pytest.mark.parametrize(
    ("settings", "named"),
    [
        ({}, "protocol"),
        ({"replicas": 4}, "replicas"),
        ({"backend": "simulation", "network_delay_ms": 1, "load": "auto"}, "profile"),
    ],
)
def test_settings_without_a_suite_are_checked_before_any_run(settings, named, tmp_path):
    with pytest.raises(paxoscope.InputError, match=named):
        paxoscope.run(out=tmp_path / "out", **settings)
    assert not (tmp_path / "out").exists()


@pytest.mark.system
def test_a_script_without_a_suite_ends_as_the_command_does(tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "200")
    results = paxoscope.run(
        protocol=["jpaxos", "spaxos"],
        load="auto",
        backend="simulation",
        profile="ethernet-10mbit",
        request_bytes=4000,
        arrival_rate_rps=20,
        slow_hosts="follower link 50%",
        out=tmp_path,
    )
    ended = invoke("run", str(tmp_path / "suite.toml"), "--out", str(tmp_path))
    printed, _, _total = str(results).rpartition("\n")
    assert ended.exit_code == 0
    assert printed in ended.stdout
    assert all(f"{each:.0f}" in printed for each in results.table()["throughput_rps"])
