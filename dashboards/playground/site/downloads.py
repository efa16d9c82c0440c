"""Fetches the third-party files that the playground's static site needs, and checks their hashes.

Pyodide's *lock* is a JSON file that lists its packages, each with its file name and hash. An
ordinary site only links to Pyodide and CodeMirror. An *offline* site includes their files, which
come from a CDN or from a local folder.

Hashes are written as in the attribute `integrity` of HTML, because browsers check them once more.
"""

import gzip
import hashlib
import json
import os
import urllib.request
from base64 import b64encode
from collections.abc import Mapping
from http.client import HTTPException
from importlib import resources
from pathlib import Path
from typing import Any

from experiments.errors import InputError

PYODIDE = "https://cdn.jsdelivr.net/pyodide/v314.0.8/full/"
CODE_MIRROR = "https://cdn.jsdelivr.net/npm/codemirror@5.65.21/"
"""The official addresses of the tested versions."""

PYODIDE_BYTES = 17_000_000
"""The size of Pyodide's files before transfer compression."""

FOLDER_VARIABLE = "PAXOSCOPE_PYODIDE"
"""The environment variable that names a folder with the files of `PYODIDE`.

Its packages may be other builds, which its own `pyodide-lock.json` lists with their hashes.
The files of `CODE_MIRROR` may be in its subfolder `codemirror`.
"""

_LOCK_FILE = "pyodide-lock.json"
_PACKAGES = ("msgspec", "numpy")
_PYODIDE_FILES = {
    "pyodide.mjs": "VR+eYp8LZKGhhQ7Nql3TONJIMizM0VRxz87k6V7IyuQHElicjy7ULmkOuB2LFR3b",
    "pyodide.asm.mjs": "zZV4ZBUhsbFzcmaHqwfipWI/BS8YH7Duesu1Rrtyx1HRqFAyz+Mt/HRiMtNyWdwU",
    "pyodide.asm.wasm": "L3e25SSwmf8Q0I8qcgGD/PNkK1wyivO8lWFSko3xXQZ8uLNcYkZXJlX8LU3oVH/o",
    "python_stdlib.zip": "ShW1Tjb4ytDLumQGuwRa/PTLxHcN6agBzp2wIRZSJNK8tEt2QMRDnG69N58KhHqM",
}
"""The files of Pyodide itself, with their SHA-384."""

_CODE_MIRROR_FILES = {
    "lib/codemirror.css": "bsaAhvdduZPAwUb7RRLRvDgtEtOsggrgjkr/EjPO1i/vdoi+DmdLaG79UOt6M5hD",
    "lib/codemirror.js": "YbR2n4zUtdAz2YuqQsJFpjrgTl5SPEm0NG+y8/y3R63tAWTA3O7TOyIWyYYcqUqU",
    "mode/python/python.js": "HcVkwdWB4VAA451RvHXtgHgKx0HvmXKY5p1sOBHIK1IpkZJ4CnOzGULahXqEzcGX",
}
"""The files of CodeMirror, in the order in which a page loads them, with their SHA-384."""

CODE_MIRROR_LINKS = [
    (CODE_MIRROR + name, f"sha384-{digest}") for name, digest in _CODE_MIRROR_FILES.items()
]
"""The address of each file of CodeMirror, with its checksum for browsers."""


def read_lock(*, offline: bool) -> dict[str, Any]:
    """Return Pyodide's lock, with only the packages that we need. Raises InputError.

    An `offline` site takes it from the folder in `FOLDER_VARIABLE`, if that is set. Otherwise it is
    the excerpt of the official lock that this package ships.
    """
    folder = os.environ.get(FOLDER_VARIABLE) if offline else None
    if folder:
        content = _read(PYODIDE, _LOCK_FILE)
    else:
        content = (resources.files(__package__) / _LOCK_FILE).read_bytes()
    try:
        full_lock = json.loads(content)
        needed = {
            "info": full_lock["info"],
            "packages": {name: full_lock["packages"][name] for name in _PACKAGES},
        }
        hashes(needed)  # This fails if a package lacks its file name or its hash.
    except (ValueError, LookupError, TypeError) as error:
        raise InputError(
            f"{folder}: {_LOCK_FILE} must list {' and '.join(_PACKAGES)}, "
            f"each with its file_name and sha256; take it from {PYODIDE}"
        ) from error
    return needed


def hashes(lock: Mapping[str, Any]) -> dict[str, str]:
    """Return the hash of each file of Pyodide and of the packages that a lock lists."""
    by_file = {name: f"sha384-{digest}" for name, digest in _PYODIDE_FILES.items()}
    for package in lock["packages"].values():
        digest = b64encode(bytes.fromhex(package["sha256"])).decode()
        by_file[package["file_name"]] = f"sha256-{digest}"
    return by_file


def pyodide(lock: Mapping[str, Any] | None = None) -> Mapping[str, bytes]:
    """Return the files of Pyodide and of a lock, each compressed. Raises InputError."""
    return {
        name: gzip.compress(_read(PYODIDE, name, expected=expected), mtime=0)
        for name, expected in hashes(lock or read_lock(offline=True)).items()
    }


def code_mirror() -> Mapping[str, bytes]:
    """Return the files of CodeMirror, or none if `FOLDER_VARIABLE` names a folder without them."""
    folder = os.environ.get(FOLDER_VARIABLE)
    if folder and not (Path(folder) / "codemirror").is_dir():
        return {}
    return {
        name: _read(CODE_MIRROR, name, "codemirror", expected=f"sha384-{digest}")
        for name, digest in _CODE_MIRROR_FILES.items()
    }


def integrity(content: bytes, algorithm: str = "sha384") -> str:
    """Return the hash of a file's content, in the format of the HTML attribute `integrity`."""
    return f"{algorithm}-{b64encode(hashlib.new(algorithm, content).digest()).decode()}"


def _read(address: str, name: str, subfolder: str = "", *, expected: str = "") -> bytes:
    """Read a file from the folder in `FOLDER_VARIABLE` or, if that is not set, from `address`.

    Raises InputError if it cannot be read, or does not have the `expected` hash.
    """
    folder = os.environ.get(FOLDER_VARIABLE)
    place = Path(folder) / subfolder if folder else address
    try:
        if isinstance(place, Path):
            content = (place / name).read_bytes()
        else:
            with urllib.request.urlopen(address + name, timeout=60) as response:  # noqa: S310 - HTTPS.
                content = response.read()
    except (OSError, HTTPException) as error:
        reason = getattr(error, "strerror", None) or error
        raise InputError(
            f"{place}: cannot read {name}: {reason}; "
            f"to use local files, set {FOLDER_VARIABLE} to the folder that holds them"
        ) from error
    algorithm, _, _ = expected.partition("-")
    if expected and integrity(content, algorithm) != expected:
        raise InputError(
            f"{place}: {name} is damaged or of another version: its hash is not {expected}; "
            f"download it again from {address}"
        )
    return content
