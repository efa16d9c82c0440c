"""Identifies the code of actors, so that a command can refuse nodes that run other code."""

import hashlib
from functools import cache
from pathlib import Path

OTHER_CODE_ADVICE = "install the same version on all nodes, or restart Ray after editing files"


@cache
def code_digest() -> str:
    """Return a digest of the source files of the package `actors`, with any line ends."""
    folder = Path(__file__).parents[1]
    digest = hashlib.sha256()
    for path in sorted(folder.rglob("*.py")):
        digest.update(f"{path.relative_to(folder)}\0{path.read_text('utf-8', 'replace')}".encode())
    return digest.hexdigest()
