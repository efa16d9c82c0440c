"""Which tables a stored run has, according to its column `checksums`, and where they are."""

from pathlib import Path

_TABLES_OF_ALL_RELEASES = ("timeline", "latency", "service", "counters", "events")
_ADDED_TABLES = ("phases",)


def digests_of(checksums: str | None) -> dict[str, str]:
    """Return the digest of each table that a run has, by name; "" if its release stored none."""
    entries = (entry.partition("=") for entry in (checksums or "").split())
    listed = {name: digest for name, _, digest in entries}
    names = (*_TABLES_OF_ALL_RELEASES, *(name for name in _ADDED_TABLES if name in listed))
    return {name: listed.get(name, "") for name in names}


def table_path(folder: Path, name: str, run_id: str) -> Path:
    """Return the file of a run's table in a result folder."""
    return folder / name / f"{run_id}.parquet"
