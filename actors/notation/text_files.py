"""Reads the text files that users supply, and holds the limits of their size and nesting.

Each limit is far above real files, and keeps a wrong or hostile file from exhausting the memory.
"""

import json
from io import BytesIO, TextIOWrapper
from pathlib import Path
from typing import NamedTuple

from actors.notation.formatting import si_prefix

NESTING_MAX = 10
"""The most parts of a dotted TOML key, and the most brackets inside each other. Suites need 4."""


class SizeLimit(NamedTuple):
    """The maximum size of one kind of input."""

    kind: str
    bytes_max: int
    remedy: str

    def __str__(self) -> str:
        scale, prefix = si_prefix(self.bytes_max)
        return f"{self.bytes_max / scale:g} {prefix}B"

    def check(self, size_bytes: int) -> None:
        """Raise ValueError if a size exceeds the limit."""
        if size_bytes > self.bytes_max:
            raise ValueError(f"is too large: {self.kind} must be at most {self}; {self.remedy}")

    def read(self, path: str | Path) -> bytes:
        """Return the content of a file or a pipe. Raise OSError, or ValueError beyond the limit."""
        with open(path, "rb") as file:
            content = file.read(self.bytes_max + 1)
        self.check(len(content))
        return content


SUITE = SizeLimit("a suite", 1_000_000, "split it into several suites")
PROFILE = SizeLimit("a profile", 100_000, "`paxoscope calibrate` writes profiles")
YCSB_FILE = SizeLimit("a YCSB file", 100_000, "give the file of the workload's properties")
REGION_TABLE = SizeLimit("a table of regions", 1_000_000, "remove the unused regions")
TRACE = SizeLimit("a trace", 2_000_000_000, "replay at most about 100 million requests")
HISTORY = SizeLimit("a history", 50_000_000, "split it by keys")
"""A larger history may need more than a gigabyte of memory to check."""
STORED_SUITE = SizeLimit("a stored suite", 5_000_000, "restore the file that Paxoscope wrote")
"""Above `SUITE`, because Paxoscope adds a survey and a digest, and 1.2 had no limit."""
SIDE_FILE = SizeLimit("a JSON file of results", 50_000_000, "restore the file that Paxoscope wrote")


def decode(content: bytes, errors: str = "strict") -> str:
    """Return the text of a file in UTF-8 or UTF-16, with plain newlines. Raise ValueError."""
    try:
        return TextIOWrapper(BytesIO(content), json.detect_encoding(content), errors).read()
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} is not in UTF-8; save the file as UTF-8") from error
