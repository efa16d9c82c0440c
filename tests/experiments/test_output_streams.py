"""Neither a narrow encoding nor a failure to print costs a result."""

import os
import sys
from io import BytesIO, TextIOWrapper
from pathlib import Path

import pytest

from experiments.errors import EXIT_FAILED, EXIT_USAGE
from experiments.output_streams import tolerant_output
from experiments.terminal import Terminal
from tests.support.command import Command

ASCII = {"LC_ALL": "POSIX", "PYTHONCOERCECLOCALE": "0", "PYTHONUTF8": "0"}

SUITE = """
description = "Requests of ≥5 µs\\n\\nEach takes ≥5 µs."

[base]
backend = "simulation"
network_delay_ms = 10
clients = 2
warmup_s = 0.1
duration_s = 0.2
"""


@pytest.mark.parametrize("encoding", ["ascii", "latin-1", "utf-8"])
def test_a_command_writes_its_marks_in_utf_8_in_every_locale(
    encoding: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    stream = TextIOWrapper(BytesIO(), encoding)
    monkeypatch.setattr(sys, "stdout", stream)
    with tolerant_output():
        Terminal().print("≥5 ±1 µs† \udcff")  # The last is a byte of a file name.
    assert stream.buffer.getvalue() == "≥5 ±1 µs† \\udcff\n".encode()


def test_a_users_program_keeps_its_encoding_and_loses_no_mark() -> None:
    stream = TextIOWrapper(BytesIO(), "latin-1")
    Terminal(file=stream).print("≥5 µs")
    assert stream.buffer.getvalue() == b"\\u22655 \xb5s\n"


@pytest.mark.parametrize(
    ("is_pipe", "code", "final_code"),
    [(True, 0, 0), (False, 0, EXIT_USAGE), (False, EXIT_FAILED, EXIT_FAILED)],
)
def test_a_command_goes_on_without_its_output_and_reports_a_loss(
    is_pipe: bool, code: int, final_code: int, capsys: pytest.CaptureFixture[str]
) -> None:
    def command() -> None:
        Terminal().print("a table")
        print("a line", flush=True)
        sys.exit(code)

    reading_end, writing_end = os.pipe()
    closed, kept = (reading_end, writing_end) if is_pipe else (writing_end, reading_end)
    os.close(closed)
    with open(kept, "w") as unwritable, pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdout", unwritable)
        with pytest.raises(SystemExit) as end, tolerant_output():
            command()
    assert end.value.code == final_code
    assert capsys.readouterr().err.count("\n") == (0 if is_pipe else 1)


@pytest.mark.long
def test_a_run_in_an_ascii_locale_writes_its_report(tmp_path: Path) -> None:
    (tmp_path / "suite.toml").write_text(SUITE, encoding="utf-8")
    ended = Command("run", "suite.toml", "--out=out", folder=tmp_path, environment=ASCII).ended()
    assert (ended.code, ended.err) == (0, "")
    assert "≥5 µs" in ended.out
    assert "µs" in (tmp_path / "out" / "report.html").read_text("utf-8")
