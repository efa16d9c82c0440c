"""A student's file is read as Python reads it."""

import pytest

from experiments.extras.teaching.exercises.submission import Mistake, decode

TEXT = 'NAME = "Zoë"\nAGE = 20\n'


@pytest.mark.parametrize(
    "content",
    [
        TEXT.encode("utf-8-sig"),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace("\n", "\r").encode(),
        f"# -*- coding: cp1252 -*-\n{TEXT}".encode("cp1252"),
        "# By Zoë\r\n".encode("cp1252") + TEXT.encode(),
    ],
)
def test_any_file_that_python_runs_is_read(content: bytes) -> None:
    assert decode(content).splitlines()[-2:] == TEXT.splitlines()


@pytest.mark.parametrize(("encoding", "line"), [("utf-16", None), ("cp1252", 1)])
def test_another_encoding_is_refused_with_the_right_one(encoding: str, line: int | None) -> None:
    with pytest.raises(Mistake, match="save it as UTF-8") as raised:
        decode(TEXT.encode(encoding))
    assert raised.value.line == line
