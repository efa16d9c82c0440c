"""The versions of the packages that affect the speed of a run, as this process has them."""

from collections.abc import Mapping
from functools import cache
from importlib import metadata

MEASURED_PACKAGES = ("ray", "numpy", "pandas", "pyarrow", "msgspec", "uvloop", "xxhash")
"""Packages that affect the speed of a run."""

MISSING = "missing"
"""The version of a package that is not installed."""


@cache
def measured_versions() -> Mapping[str, str]:
    """Return the version of each of the `MEASURED_PACKAGES`, by name."""
    return {name: _version(name) for name in MEASURED_PACKAGES}


def _version(name: str) -> str:
    try:
        return metadata.version(name)
    except metadata.PackageNotFoundError:
        return MISSING
