"""Writes to standard output and standard error without ever raising an error.

Commands write UTF-8 in every locale. If writing fails, as into a closed pipe or onto a full disk,
the command goes on, so that it still stores its results.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from io import TextIOWrapper
from typing import Any, TextIO, cast

from experiments.errors import EXIT_USAGE


class TolerantStream:
    """A text stream wrapper that survives encoding and write errors."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self.failure: OSError | None = None
        """Why output was lost, if any was."""

    def write(self, text: str) -> int:
        """Write text, with a backslash escape for each character that the encoding lacks."""
        encoding = self._stream.encoding or "utf-8"
        with self._recording_failure():
            self._stream.write(text.encode(encoding, "backslashreplace").decode(encoding))
        return len(text)

    def flush(self) -> None:
        """Write what is buffered."""
        with self._recording_failure():
            self._stream.flush()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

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
    for stream in streams:
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(encoding="utf-8")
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
            for tolerant in (output, errors):
                tolerant.flush()
                if tolerant.failure:  # Otherwise Python tries the buffer again when it exits.
                    os.dup2(null_device.fileno(), tolerant.fileno())
