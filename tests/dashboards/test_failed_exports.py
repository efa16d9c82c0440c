"""A report or an export that fails gives one line, which says that the runs are saved."""

import errno

import pytest

import paxoscope
from dashboards.app import server
from dashboards.app.result_index import ResultIndex
from tests.support.fake_backend import FakeBackend, use_fake_backends
from tests.support.fake_reproduction import invoke


@pytest.fixture(params=[RuntimeError("the\ncause"), OSError(errno.ENOSPC, "the cause")], ids=repr)
def folder(request, tmp_path, monkeypatch):
    def fail(*_, **__):
        raise request.param

    for name in (
        "report.suite_report.sweep_page",
        "app.reports.table_frame",
        "export.document._figures",
    ):
        monkeypatch.setattr(f"dashboards.{name}", fail)
    use_fake_backends(lambda _: FakeBackend())
    return paxoscope.run(protocol="raft", window=2, out=tmp_path / "sweep").folder


def assert_one_line(text):
    (line,) = text.splitlines()
    assert "the cause" in line
    assert line.count("runs are saved") == 1


def test_a_command_fails_in_one_line(folder):
    for command in (["run", str(folder / "suite.toml"), "--out"], ["report"], ["paper"]):
        ended = invoke(*command, str(folder))
        assert ended.exit_code != 0
        assert_one_line(ended.stderr)


def test_a_download_fails_in_one_line(folder):
    client = server.create(ResultIndex(folder.parent)).server.test_client()
    for path in ("/report/sweep", "/table.csv?folder=sweep"):
        answer = client.get(path)
        assert (answer.status_code, answer.mimetype) == (500, "text/plain")
        assert_one_line(answer.text)
