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
    ],
)
def test_a_file_in_utf_8_or_in_its_declared_encoding_is_read(content: bytes) -> None:
    assert decode(content).splitlines()[-2:] == TEXT.splitlines()


@pytest.mark.parametrize(
    ("content", "cause", "line"),
    [
        (TEXT.encode("utf-16"), "not UTF-8", None),
        (TEXT.encode("cp1252"), "encoding declaration", None),
        (TEXT.encode() + "# By Zoë\r\n".encode("cp1252"), "not utf-8", 3),
        (f"# coding: ascii\n{TEXT}".encode(), "not ascii", 2),
        (b"# coding: klingon\n", "klingon", None),
        (b"# coding: rot13\n", "rot13", None),
    ],
)
def test_another_file_is_refused_with_the_cause(
    content: bytes, cause: str, line: int | None
) -> None:
    with pytest.raises(Mistake, match=f"{cause}.*save it as UTF-8") as raised:
        decode(content)
    assert raised.value.line == line
