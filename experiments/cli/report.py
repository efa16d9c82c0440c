"""Writes the report of any kind of folder, for the commands that are not limited to sweeps."""

from pathlib import Path

from experiments.terminal import visible


def write_report(folder: Path) -> None:
    """Write the report of a folder, and print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards import folder_report  # noqa: PLC0415

    print(visible(f"report: {folder_report.write(folder)}"))
