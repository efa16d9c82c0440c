"""`paxoscope bundle`: pack results into an archive, and list what it contains."""

from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

from actors.notation.formatting import counted
from dashboards import folder_report
from dashboards.export import document
from experiments.storage import bundle
from experiments.storage.store import RUNS_FILE
from experiments.terminal import Terminal, visible


def run(folder: Path, out: Path | None) -> None:
    """Update the files for a paper, write the archive, and print its path and its contents."""
    if (folder / RUNS_FILE).is_file():
        bundle.paper_files(folder)  # Refuses a link before anything is written through it.
        document.update(folder)
    packed = bundle.write(folder, out, write_report=folder_report.write)
    print(visible(f"bundle: {packed.path}"))
    console = Terminal(highlight=False)
    for line in _contents(packed.names):
        console.print(f"  {line}", soft_wrap=True)
    if packed.addresses:
        print(f"node addresses: {packed.addresses:,} replaced with names such as node-1")


def _contents(names: Iterable[str]) -> list[str]:
    """Return a line for each file at the top or for the paper, and for each other folder."""
    entries = defaultdict(list)
    for name in names:
        top, *below = PurePosixPath(name).parts
        entries[f"{top}/" if below and top != bundle.PAPER else name].append(name)
    return [
        f"{entry} ({counted(len(files), 'file')})" if entry.endswith("/") else entry
        for entry, files in entries.items()
    ]
