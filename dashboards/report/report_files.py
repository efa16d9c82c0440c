"""Writes reports into their result folders, where they replace only unedited reports."""

from pathlib import Path

from experiments.storage import REPORT_FILE, Output


def write(folder: Path, report: str, name: str = REPORT_FILE, suite: str = "") -> Path:
    """Write a report, and return its path. A `suite` becomes a TOML file of the same name.

    Raise InputError if a user's file is in the way.
    """
    path = folder / name
    files = {name: report.encode()}
    if suite:
        files[path.with_suffix(".toml").name] = suite.encode()
    Output("report", folder, looks_generated=lambda _: _is_report(path)).write(files)
    return path


def _is_report(path: Path) -> bool:
    """Return whether a page has the title or the security policy of a report."""
    page = path.read_bytes() if path.is_file() else b""
    return b"<title>Paxoscope" in page or b"default-src 'none'; script-src 'unsafe-inline'" in page
