"""Finds the files of others that a site needs.

Pyodide is Python for browsers. CodeMirror colours the code in the editor.
"""

import gzip
import json
import os
import urllib.request
from collections.abc import Mapping
from pathlib import Path

from experiments.errors import InputError

PYODIDE = "https://cdn.jsdelivr.net/pyodide/v314.0.8/full/"
CODE_MIRROR = "https://cdn.jsdelivr.net/npm/codemirror@5.65.21/"
"""The official addresses of the tested versions."""

PYODIDE_BYTES = 17_000_000
"""The size of Pyodide's files, before their compression on the way."""

FOLDER = "PAXOSCOPE_PYODIDE"
"""The environment variable that names a folder with the files of `PYODIDE`.

Those of `CODE_MIRROR` may be in its subfolder `codemirror`.
"""

_LOCK = "pyodide-lock.json"
_RUNTIME = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip")
_PACKAGES = ("msgspec", "numpy")  # As in python.js.
_EDITOR = {
    "lib/codemirror.css": "bsaAhvdduZPAwUb7RRLRvDgtEtOsggrgjkr/EjPO1i/vdoi+DmdLaG79UOt6M5hD",
    "lib/codemirror.js": "YbR2n4zUtdAz2YuqQsJFpjrgTl5SPEm0NG+y8/y3R63tAWTA3O7TOyIWyYYcqUqU",
    "mode/python/python.js": "HcVkwdWB4VAA451RvHXtgHgKx0HvmXKY5p1sOBHIK1IpkZJ4CnOzGULahXqEzcGX",
}
"""The files of CodeMirror, in the order in which a page loads them, with their SHA-384."""

LINKS = [(CODE_MIRROR + name, f"sha384-{digest}") for name, digest in _EDITOR.items()]
"""The address of each file of CodeMirror, with its checksum for browsers."""


def pyodide() -> Mapping[str, bytes]:
    """Return the files of Pyodide, each compressed. Raises InputError."""
    lock = _read(PYODIDE, _LOCK)
    packages = json.loads(lock)["packages"]
    names = [*_RUNTIME, *(packages[name]["file_name"] for name in _PACKAGES)]
    files = {_LOCK: lock} | {name: _read(PYODIDE, name) for name in names}
    return {name: gzip.compress(content, mtime=0) for name, content in files.items()}


def code_mirror() -> Mapping[str, bytes]:
    """Return the files of CodeMirror, or none if the folder does not have them."""
    folder = os.environ.get(FOLDER)
    if folder and not (Path(folder) / "codemirror").is_dir():
        return {}
    return {name: _read(CODE_MIRROR, name, "codemirror") for name in _EDITOR}


def _read(address: str, name: str, subfolder: str = "") -> bytes:
    folder = os.environ.get(FOLDER)
    place = Path(folder) / subfolder if folder else address
    try:
        if isinstance(place, Path):
            return (place / name).read_bytes()
        with urllib.request.urlopen(address + name, timeout=60) as response:  # noqa: S310 - HTTPS.
            content: bytes = response.read()
            return content
    except OSError as error:
        raise InputError(
            f"{place}: cannot read {name}: {error.strerror or error}; "
            f"to use local files, set {FOLDER} to the folder that holds them"
        ) from error
