"""Writes to standard output and standard error without ever raising an error.

Characters that the encoding lacks get substitutes. If writing fails, as into a closed pipe or onto
a full disk, the command goes on, so that it still stores its results.
"""

import os
import sys
import unicodedata
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TextIO, cast

from experiments.errors import EXIT_USAGE

_STAND_INS = {
    # One character where that keeps the meaning, so that the columns of tables stay aligned.
    "\N{GREATER-THAN OR EQUAL TO}": ">",
    "\N{LESS-THAN OR EQUAL TO}": "<",
    "\N{ALMOST EQUAL TO}": "~",
    "\N{DAGGER}": "!",
    "\N{FULL BLOCK}": "#",
    "\N{LIGHT SHADE}": ".",
    "\N{MICRO SIGN}": "u",
    "\N{GREEK SMALL LETTER MU}": "u",
    "\N{MULTIPLICATION SIGN}": "x",
    "\N{MINUS SIGN}": "-",
    "\N{EN DASH}": "-",
    "\N{EM DASH}": "-",
    "\N{LEFT DOUBLE QUOTATION MARK}": '"',
    "\N{RIGHT DOUBLE QUOTATION MARK}": '"',
    "\N{PLUS-MINUS SIGN}": "+-",
    "\N{INFINITY}": "inf",
}


class TolerantStream:
    """A text stream wrapper that survives encoding and write errors."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self.failure: OSError | None = None
        """Why output was lost, if any was."""

    def write(self, text: str) -> int:
        """Write text, with substitutes for characters that the encoding lacks."""
        printable = text if text.isascii() else "".join(map(self._printable, text))
        with self._recording_failure():
            self._stream.write(printable)
        return len(text)

    def flush(self) -> None:
        """Write what is buffered."""
        with self._recording_failure():
            self._stream.flush()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def _printable(self, sign: str) -> str:
        # This handler restores the bytes of a file name. Others would hide a lost character.
        errors = "surrogateescape" if self._stream.errors == "surrogateescape" else "strict"
        try:
            sign.encode(self._stream.encoding, errors)
        except UnicodeEncodeError:
            return _stand_in(sign)
        return sign

    @contextmanager
    def _recording_failure(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            self.failure = error


@contextmanager
def tolerant_output() -> Iterator[None]:
    """Make both standard streams tolerant while a command runs, which ends with SystemExit.

    If output was lost, say so and exit with an error. A reader that has closed its
    pipe, as `head` does, has lost nothing.
    """
    streams = sys.stdout, sys.stderr
    # A stream is None if it was closed when Python started.
    with open(os.devnull, "w", encoding="utf-8") as null_device:
        output, errors = (TolerantStream(stream or null_device) for stream in streams)
        sys.stdout, sys.stderr = cast(TextIO, output), cast(TextIO, errors)
        try:
            yield
        except SystemExit as end:
            output.flush()
            if output.failure is None or isinstance(output.failure, BrokenPipeError):
                raise
            errors.write(f"paxoscope: cannot write the output: {output.failure.strerror}\n")
            raise SystemExit(end.code or EXIT_USAGE) from None
        finally:
            sys.stdout, sys.stderr = streams
            for stream in (output, errors):
                stream.flush()
                if stream.failure:  # Otherwise Python tries the buffer again when it exits.
                    os.dup2(null_device.fileno(), stream.fileno())


def _stand_in(sign: str) -> str:
    """Return ASCII for a character: a lookalike, its unaccented letter, or else its escape."""
    if sign in _STAND_INS:
        return _STAND_INS[sign]
    without_accents = unicodedata.normalize("NFKD", sign).encode("ascii", "ignore")
    return (without_accents or sign.encode("ascii", "backslashreplace")).decode()
