"""Exits with a one-line reason if this Python cannot install Paxoscope.

make runs this file before it touches `.venv`, so it must also work on Python 3.6.
"""

import platform
import sys
from importlib.util import find_spec

SUPPORTED = "3.14"
"""The newest Python for which there is a Ray."""


def obstacle() -> str:
    """Return why this Python is unsuitable and what to do, or ""."""
    if (platform.system(), platform.machine()) == ("Darwin", "x86_64"):
        return "Ray has no wheel for Intel Macs; use Apple silicon with an arm64 Python, or Linux"
    version = ".".join(platform.python_version_tuple()[:2])
    if version != SUPPORTED:
        return (
            f"Paxoscope needs Python {SUPPORTED}, not {version}; "
            f"install it, and run `make PYTHON=python{SUPPORTED}`"
        )
    if find_spec("ensurepip") is None:
        return f"this Python lacks venv; run `sudo apt install python{version}-venv`"
    return ""


if __name__ == "__main__":
    sys.exit(obstacle() or 0)
