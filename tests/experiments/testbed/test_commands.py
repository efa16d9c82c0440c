"""The commands for test beds, with fake test beds."""

import os
import sys
from collections.abc import Sequence
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from experiments.cli.app import app
from experiments.errors import SUDO_PAXOSCOPE, RunFailed, Terminated
from experiments.testbed import cgroups, network
from experiments.testbed import testbed as beds
from experiments.testbed.network import Limits
from experiments.testbed.testbed import Testbed


class FakeTestbeds:
    """Replaces real test beds, and records how they are started and removed."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.there: list[Testbed] = []
        self.shapes: list[tuple[int, Limits]] = []
        self.fails = False
        monkeypatch.delenv("SUDO_UID", raising=False)
        monkeypatch.setattr(network, "check_prerequisites", lambda: None)
        monkeypatch.setattr(cgroups, "cgroup_root", lambda: cgroups.V1)
        monkeypatch.setattr(beds, "list_testbeds", lambda: list(self.there))
        monkeypatch.setattr(beds, "allocate", self._new)
        monkeypatch.setattr(Testbed, "start", lambda _, *shape: self._set_up(shape))
        # A bound method would not receive the test bed.
        monkeypatch.setattr(Testbed, "remove", lambda bed: self._remove(bed))  # noqa: PLW0108 # See above.
        monkeypatch.setattr(Testbed, "hosts", ["host-0"])
        monkeypatch.setattr(Testbed, "command", lambda _, arguments: arguments)

    def _new(self, _: Limits) -> Testbed:
        self.there.append(Testbed(7))
        return self.there[-1]

    def _set_up(self, shape: tuple[int, Limits]) -> None:
        self.shapes.append(shape)
        if self.fails:
            raise RunFailed("Ray does not start")

    def _remove(self, bed: Testbed) -> None:
        self.there = [each for each in self.there if each.number != bed.number]


@pytest.fixture
def there(monkeypatch: pytest.MonkeyPatch) -> FakeTestbeds:
    return FakeTestbeds(monkeypatch)


def _invoke(*arguments: str) -> Result:
    return CliRunner().invoke(app, ["testbed", *arguments])


def _numbers(there: FakeTestbeds) -> list[int]:
    return [bed.number for bed in there.there]


def test_up_prints_the_commands_to_use_and_to_remove_the_test_bed(there: FakeTestbeds) -> None:
    result = _invoke("up", "--hosts", "5", "--rate-mbit-s", "1000", "--cores", "0.5")
    assert result.exit_code == 0
    first, use, send, down = result.stdout.splitlines()
    assert first.startswith("test bed 7: hosts = 5, rate = 1000 Mbit/s, cores = 0.5; up in ")
    assert use.endswith("paxoscope testbed run --on 7 -- paxoscope run demo")
    assert send.endswith("paxoscope testbed run --on 7 -- paxoscope submit demo --follow")
    assert down.endswith("paxoscope testbed down 7")
    assert there.shapes == [(5, Limits(1000.0, 0.5))]
    assert _numbers(there) == [7]


@pytest.mark.parametrize(
    ("options", "can_limit_cpu", "shown"),
    [
        ((), True, "hosts = 3, rate = 100 Mbit/s, cores = 1"),
        (
            ("--rate-mbit-s", "0", "--cores", "0"),
            True,
            "hosts = 3, rate = unlimited, cores = unlimited",
        ),
        ((), False, "no cgroups for CPU quotas"),
    ],
)
def test_up_prints_the_limits_of_the_hosts(
    there: FakeTestbeds,
    monkeypatch: pytest.MonkeyPatch,
    options: Sequence[str],
    can_limit_cpu: bool,
    shown: str,
) -> None:
    monkeypatch.setattr(cgroups, "cgroup_root", lambda: cgroups.V1 if can_limit_cpu else None)
    assert f"{shown}; up in" in _invoke("up", *options).stdout


def test_under_sudo_up_prints_commands_with_sudo(
    there: FakeTestbeds, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SUDO_UID", "1000")
    assert _invoke("up").stdout.count(f"{SUDO_PAXOSCOPE} testbed ") == 3


def test_the_inner_command_is_found_with_the_secure_path_of_sudo(
    there: FakeTestbeds, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
    assert _invoke("run", "--", "paxoscope", "--version").exit_code == 0


def test_a_test_bed_that_fails_to_start_is_removed(there: FakeTestbeds) -> None:
    there.fails = True
    for command in (["up"], ["run", "true"]):
        result = _invoke(*command)
        assert result.stderr == "paxoscope: no run can start: Ray does not start\n"
        assert (result.exit_code, _numbers(there)) == (1, [])


def test_a_command_gets_a_new_test_bed_and_its_exit_code_is_returned(there: FakeTestbeds) -> None:
    program = f"import os, sys; sys.exit(os.environ['RAY_ADDRESS'] == '{Testbed(7).address}' and 9)"
    assert _invoke("run", sys.executable, "-c", program).exit_code == 9
    assert there.shapes == [(3, Limits(100.0, 1.0))]
    assert _numbers(there) == []


def test_a_command_on_an_existing_test_bed_does_not_remove_it(there: FakeTestbeds) -> None:
    there.there = [Testbed(1), Testbed(2)]
    assert _invoke("run", "--on", "2", "--", sys.executable, "-c", "").exit_code == 0
    assert (there.shapes, _numbers(there)) == ([], [1, 2])


@pytest.mark.parametrize(
    ("arguments", "ignored"),
    [
        ("run --on 1 --hosts 3 true", "--hosts"),
        ("run --on 1 --rate-mbit-s 10 true", "--rate-mbit-s"),
        ("run --on 1 --cores 0 true", "--cores"),
        ("down 1 --all", "--all"),
    ],
)
def test_an_option_that_cannot_apply_is_refused(
    there: FakeTestbeds, arguments: str, ignored: str
) -> None:
    there.there = [Testbed(1), Testbed(2)]
    result = _invoke(*arguments.split())
    assert (result.exit_code, _numbers(there)) == (2, [1, 2])
    assert result.stderr.startswith(f"paxoscope: {ignored} ")


def test_a_command_killed_by_a_signal_has_the_exit_code_of_shells(there: FakeTestbeds) -> None:
    program = "import os, signal; os.kill(os.getpid(), signal.SIGKILL)"
    assert _invoke("run", sys.executable, "-c", program).exit_code == 137


def test_an_unknown_command_is_reported(there: FakeTestbeds) -> None:
    there.there = [Testbed(2)]
    for options in ([], ["--on", "2", "--"]):
        result = _invoke("run", *options, "/nowhere/x")
        reason = "/nowhere/x: there is no such command"
        assert (result.exit_code, result.stderr) == (2, f"paxoscope: {reason}\n")
    assert there.shapes == []


@pytest.mark.parametrize(
    ("up", "arguments", "left", "shown"),
    [
        ([], [], [], "no test bed is up\n"),
        ([4], [], [], "test bed 4 is gone\n"),
        ([1, 4], ["4"], [1], "test bed 4 is gone\n"),
        ([1, 4], ["--all"], [], "test bed 1 is gone\ntest bed 4 is gone\n"),
    ],
)
def test_down_removes_the_given_test_bed_the_only_one_or_all(
    there: FakeTestbeds, up: list[int], arguments: list[str], left: list[int], shown: str
) -> None:
    there.there = list(map(Testbed, up))
    result = _invoke("down", *arguments)
    assert (result.exit_code, result.stdout, _numbers(there)) == (0, shown, left)


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["down"], "test beds 1, 2 "),
        (["down", "3"], "there is no test bed 3; up: 1, 2"),
        (["run", "--on", "3", "true"], "there is no test bed 3; up: 1, 2"),
        (["up", "--hosts", "0"], "Invalid value for '--hosts'"),
        (["up", "--cores", "inf"], "Invalid value for '--cores'"),
        (["up", "--cores", "1e16"], "Invalid value for '--cores'"),
        (["up", "--rate-mbit-s", "1e9"], "Invalid value for '--rate-mbit-s'"),
    ],
)
def test_invalid_arguments_are_reported_in_one_line(
    there: FakeTestbeds, arguments: list[str], line: str
) -> None:
    there.there = [Testbed(1), Testbed(2)]
    result = _invoke(*arguments)
    assert result.exit_code == 2
    assert result.stderr.startswith(f"paxoscope: {line}")
    assert len(result.stderr.splitlines()) == 1
    assert _numbers(there) == [1, 2]


def test_the_list_shows_existing_test_beds(there: FakeTestbeds) -> None:
    there.there = [Testbed(1), Testbed(2)]
    assert _invoke("list").stdout == "test bed 1: hosts = 1\ntest bed 2: hosts = 1\n"


@pytest.mark.parametrize("command", [["up"], ["run", "true"], ["list"], ["down"], ["down", "1"]])
def test_missing_root_rights_are_reported_in_one_line(
    monkeypatch: pytest.MonkeyPatch, command: list[str]
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    result = _invoke(*command)
    (line,) = result.stderr.splitlines()
    assert result.exit_code == 2
    assert SUDO_PAXOSCOPE in line


def test_after_ctrl_c_the_command_is_awaited(
    there: FakeTestbeds, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command receives Ctrl-C, too. Only SIGTERM has to be passed on."""

    class Process:
        def __init__(self, *_: Any, **__: Any) -> None:
            self._signals: list[type[BaseException]] = [KeyboardInterrupt, Terminated]
            self.calls: list[str] = []

        def wait(self) -> int:
            if self._signals:
                raise self._signals.pop(0)
            return 130 if self.calls == ["terminate"] else 0

        def terminate(self) -> None:
            self.calls.append("terminate")

    monkeypatch.setattr(beds.subprocess, "Popen", Process)
    assert _invoke("run", "sleep", "9").exit_code == 130
    assert _numbers(there) == []
