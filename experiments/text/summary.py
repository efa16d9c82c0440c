"""The summary of a sweep for a list of sweeps, and the file that caches it.

An answer line needs the whole comparison table, which is too slow for hundreds of folders. So the
summary is stored beside the results, and holds until they, Paxoscope's version or the fields of a
summary change.
"""

import os
from contextlib import suppress
from pathlib import Path

import msgspec

from experiments import __version__
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.outline import Outline
from experiments.analysis.sweep import Sweep
from experiments.schema.validity import has_failed, is_on_other_hardware, is_unsafe
from experiments.storage.atomic_files import replace_file
from experiments.storage.presentations import protocol_name
from experiments.storage.record import RECORD_FILE
from experiments.storage.side_files import read_side_file
from experiments.storage.store import RUNS_FILE, SUITE_FILE
from experiments.text import setting_names, tags
from experiments.text.headline import headline_of

SUMMARY_FILE = ".summary.json"


class Summary(msgspec.Struct, frozen=True):
    """What a list shows of a sweep's results, as plain text."""

    stamp: str
    """The `stamp_of` the folder when its results were read."""
    title: str = ""
    """The suite's own title, which the user's notes may replace."""
    started_at: str = ""
    """The start of the latest run, in ISO 8601."""
    protocols: str = ""
    varied: str = ""
    where: str = ""
    answer: str = ""
    runs: int = 0
    failed: int = 0
    unsafe: int = 0
    outline: Outline = Outline()
    is_finished: bool = True


def summarize(sweep: Sweep, stamp: str) -> Summary:
    """Return the summary of a sweep."""
    runs = sweep.runs
    table = None if sweep.points.empty else sweep.table()
    protocols = [each[0] for each in table.contenders] if table else runs["protocol"]
    return Summary(
        stamp=stamp,
        title=sweep.suite_description[0],
        started_at=str(runs["started_at"].max()),
        protocols=", ".join(map(protocol_name, dict.fromkeys(protocols))),
        varied=_varied(table) if table else "",
        where="; ".join(tags.places(runs[~is_on_other_hardware(runs)])),
        answer=headline_of(sweep, table).answer,
        runs=len(runs),
        failed=int(has_failed(runs).sum()),
        unsafe=int(is_unsafe(runs).sum()),
        outline=Outline.of(sweep),
    )


def stamp_of(folder: Path) -> str:
    """Return a text that changes whenever the summary of a folder may change."""
    parts = [__version__, *Summary.__struct_fields__]
    for name in (RUNS_FILE, SUITE_FILE, RECORD_FILE):
        with suppress(OSError):
            status = os.stat(os.path.join(folder, name))
            parts.append(f"{status.st_mtime_ns}:{status.st_size}")
    return " ".join(parts)


def load_summary(folder: Path, stamp: str) -> Summary | None:
    """Return the stored summary of a folder, unless it has another stamp."""
    summary = read_side_file(folder, SUMMARY_FILE, Summary)
    return summary if summary and summary.stamp == stamp else None


def save_summary(folder: Path, summary: Summary) -> None:
    """Store a summary if the folder is writable."""
    with suppress(OSError):
        replace_file(folder / SUMMARY_FILE, msgspec.json.encode(summary), is_synced=False)


def _varied(table: ComparisonTable) -> str:
    keys = ["protocol"] if len(table.contenders) > 1 else []
    keys += table.question.subjects
    return ", ".join(
        setting_names.setting_noun(key, table.points["service"], table.points) for key in keys
    )
