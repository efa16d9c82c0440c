"""`paxoscope bundle`: pack results into one archive, for artifact evaluation.

The input is a result folder or a reproduction. The archive also has a README, the versions of the
software, and a manifest with checksums.

The archive goes to strangers. So it is made from a *copy* of the files that readers need, without
notes, node addresses and home folders. The report is written from that copy, and therefore shows
none of them either.

The archive is deterministic: the same folder and installed packages give the same bytes.
"""

import gzip
import hashlib
import io
import json
import os
import tarfile
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pandas as pd
import pyarrow as pa

from experiments.errors import InputError
from experiments.storage import bundled_software, presentations, store
from experiments.storage.atomic_files import is_inside, replace_file
from experiments.storage.generated_files import Output
from experiments.storage.importer.records import SETTLED_FILE
from experiments.storage.journal import JOURNAL_FILE
from experiments.storage.record import RECORD_FILE, encode_record
from experiments.storage.redaction import Redaction
from experiments.storage.reproduction_files import COMMANDS, MESSAGES, OPTIONS_FILE, SCORECARD
from experiments.storage.store import RUNS_FILE, SUITE_FILE
from experiments.storage.table_files import digest, encode, parse, read_file

MANIFEST = "MANIFEST.sha256"
_TOP_LEVEL_FILES = (SCORECARD, COMMANDS, OPTIONS_FILE)
_SIDE_FILES = (presentations.FILE, SETTLED_FILE, RECORD_FILE, "advice.json")
"""The optional files of a result folder that readers need."""
_ENVIRONMENT_COLUMNS = ("commit", "os", "cpu_model", "cores", "memory_bytes", "backend", "profile")

_README = Path(__file__).with_name("bundle_readme.txt")
_RESULTS_README = Path(__file__).with_name("results_readme.txt")
_REPEAT_SCRIPT = Path(__file__).with_name("repeat.sh")

PAPER = "paper"
"""The folder with the files for a paper, beside the results."""
_UNFINISHED_SWEEP = "a sweep is running or was killed; repeat"
"""Begins an error message, which goes on with the command to repeat."""

Files = dict[str, bytes]
"""The content of some files of an archive, by their paths there."""


class Bundle(NamedTuple):
    """An archive that has been written."""

    path: Path
    names: list[str]
    """The sorted paths of its files."""
    addresses: int
    """How many node addresses have been replaced."""


def write(
    folder: Path, out: Path | None = None, *, write_report: Callable[[Path], object]
) -> Bundle:
    """Pack a result folder or a finished reproduction into `out`, by default FOLDER.tar.gz.

    `write_report` adds the report to a folder. Raises InputError if a table is damaged, if a link
    leads out of the folder, or if a sweep has not ended.
    """
    folder = Path(os.path.abspath(folder))  # "." has no name.
    is_result_folder = (folder / RUNS_FILE).is_file()
    if is_result_folder:
        stored = _suite_files(folder, folder, "run") | paper_files(folder)
    else:
        stored = _reproduction_files(folder)
    path = out or folder.with_name(f"{folder.name}.tar.gz")
    if not path.name or path.is_dir():
        raise InputError(f"--out {path}: must name a file, such as {path / folder.name}.tar.gz")
    redaction = Redaction()
    with TemporaryDirectory() as temporary_folder:
        copy = Path(temporary_folder, folder.name)
        _write_copy(_redacted(stored, redaction), folder, copy)
        write_report(copy)
        files = {_name(each, copy): each.read_bytes() for each in copy.rglob("*") if each.is_file()}
        files |= _about_results(copy) if is_result_folder else _about_reproduction(copy)
    replace_file(path, _pack(folder.name, files))
    return Bundle(path, sorted([*files, MANIFEST]), len(redaction.names))


# --- Stored files -------------------------------------------------------------------------------


def paper_files(folder: Path) -> Files:
    """Return a result folder's visible files for a paper. Raise InputError for a link out of it."""
    _refuse_link_out(folder / PAPER, folder)
    paths = [path for path in folder.glob(f"{PAPER}/*") if not path.name.startswith(".")]
    for path in paths:
        _refuse_link_out(path, folder)
    return {_name(path, folder): path.read_bytes() for path in paths if path.is_file()}


def _reproduction_files(folder: Path) -> Files:
    """Return the files of a reproduction: its scorecard, and each suite's files."""
    files = {}
    for name in _TOP_LEVEL_FILES:
        if not (folder / name).is_file():
            remedy = "bundle a result folder, or what `paxoscope reproduce` made"
            raise InputError(f"{folder}: no {name} here; {remedy}")
        _refuse_link_out(folder / name, folder)
        files[name] = (folder / name).read_bytes()
    if journal := next(folder.glob(f"*/{JOURNAL_FILE}"), None):
        raise InputError(f"{journal.parent}: {_UNFINISHED_SWEEP} `paxoscope reproduce` first")
    for path in folder.glob(f"{MESSAGES}/*.parquet"):
        files[_name(path, folder)] = read_file(path, folder)
    for path in folder.glob(f"*/{RUNS_FILE}"):
        files |= _suite_files(path.parent, folder, "reproduce")
    return files


def _suite_files(folder: Path, root: Path, command: str) -> Files:
    """Return the suite and the tables of a result folder, by their paths below `root`.

    `command` resumes an unfinished sweep.
    """
    if (folder / JOURNAL_FILE).exists():
        raise InputError(f"{folder}: {_UNFINISHED_SWEEP} `paxoscope {command}` first")
    texts = [folder / name for name in (SUITE_FILE, *_SIDE_FILES)]
    for path in (folder, *texts):
        _refuse_link_out(path, root)
    store.read_runs(folder)  # These raise an error if a file is damaged.
    store.read_suite(folder)
    contents = {
        folder / RUNS_FILE: read_file(folder / RUNS_FILE, folder),
        **{path: path.read_bytes() for path in texts if path.is_file()},
        **store.read_measurement_files(folder),
    }
    if record := store.stored_record(folder):  # It may come from the spare.
        contents[folder / RECORD_FILE] = encode_record(record)
    return {_name(path, root): content for path, content in contents.items()}


def _refuse_link_out(path: Path, folder: Path) -> None:
    if not is_inside(path, folder):
        remedy = "remove the link, or replace it with a copy"
        raise InputError(f"{path}: is a link that leads out of the folder; {remedy}")


def _name(path: Path, folder: Path) -> str:
    return path.relative_to(folder).as_posix()


# --- The copy -----------------------------------------------------------------------------------


def _redacted(files: Files, redaction: Redaction) -> Files:
    """Return the files without addresses and home folders, and with checksums that fit."""
    # Tables of runs come last, because they hold the digests of the other tables.
    of_paper = {name for name in files if Path(name).parent.name == PAPER}
    names = sorted(files.keys() - of_paper, key=lambda name: (Path(name).name == RUNS_FILE, name))
    for name in names:
        redaction.learn(_decode(name, files[name]))
    redacted = dict(files)
    new_digests: dict[str, str] = {}
    for name in names:
        content = _decode(name, files[name])
        if Path(name).name == RECORD_FILE:
            redacted[name] = store.with_edited_record(files[name], redaction.text)
        elif isinstance(content, str):
            text = redaction.text(content)
            is_suite = Path(name).name == SUITE_FILE
            redacted[name] = (store.with_new_digest(text) if is_suite else text).encode()
        else:
            table = _with_digests(redaction.table(content), new_digests)
            if table is not content:
                redacted[name] = encode(table)
                new_digests[digest(files[name])] = digest(redacted[name])
    for name in of_paper:
        if not name.endswith(".pdf"):  # It has offsets into itself.
            with suppress(UnicodeDecodeError):
                redacted[name] = redaction.prose(files[name].decode()).encode()
    return redacted


def _decode(name: str, content: bytes) -> str | pa.Table:
    """Return the table or the text in a file of results."""
    if name.endswith(".parquet"):
        return parse(Path(name), content)
    return content.decode(errors="replace")


def _with_digests(table: pa.Table, new_digests: Mapping[str, str]) -> pa.Table:
    """Return a table whose column `checksums`, if it has one, has the new digests for the old."""
    if "checksums" not in table.column_names or not new_digests:
        return table

    def renewed(checksums: str) -> str:
        entries = (entry.partition("=") for entry in checksums.split())
        return " ".join(f"{name}={new_digests.get(old, old)}" for name, _, old in entries)

    column = table["checksums"]
    cells = pa.array([each and renewed(each) for each in column.to_pylist()], column.type)
    return table.set_column(table.column_names.index("checksums"), "checksums", cells)


def _write_copy(files: Files, folder: Path, copy: Path) -> None:
    """Write the redacted files of a folder, and enter the generated ones in a new ledger."""
    paper = Output(PAPER, folder / PAPER)
    generated = {}
    for name, content in files.items():
        path = copy / name
        if path.parent == copy / PAPER and paper.is_unedited(path.name):
            generated[path.name] = content
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
    if generated:
        Output(PAPER, copy / PAPER).write(generated)


# --- Added files --------------------------------------------------------------------------------


def _about_results(folder: Path) -> Files:
    """Return the files that describe a result folder, and the code that repeats its runs."""
    runs = store.read_runs(folder)
    backends = " and ".join(sorted(runs["backend"].unique()))
    readme = _RESULTS_README.read_text("utf-8").format(
        name=folder.name, suite=runs["suite"].iloc[0], runs=len(runs), backends=backends
    )
    return {
        **{f"source/{name}": content for name, content in bundled_software.source_files().items()},
        **_metadata_files(readme, _recorded_environment(runs)),
        _REPEAT_SCRIPT.name: _REPEAT_SCRIPT.read_bytes(),
    }


def _about_reproduction(folder: Path) -> Files:
    """Return the files that describe a reproduction."""
    paths = folder.glob(f"*/{RUNS_FILE}")
    suites = {path.parent.name: store.read_runs(path.parent) for path in paths}
    versions = {name: _recorded_environment(runs) for name, runs in suites.items()}
    return _metadata_files(_reproduction_readme(folder, suites), versions)


def _metadata_files(readme: str, versions: Mapping[str, object]) -> Files:
    """Return the files that describe an archive and the software that made it."""
    needed = bundled_software.needed_versions()
    return {
        "README.txt": readme.encode(),
        "requirements.txt": "".join(f"{name}=={needed[name]}\n" for name in needed).encode(),
        "versions.json": f"{json.dumps(versions, indent=1, sort_keys=True)}\n".encode(),
    }


def _recorded_environment(runs: pd.DataFrame) -> dict[str, list[str | float]]:
    """Return the environment values that a suite's runs recorded."""
    all_columns = map(str, runs.columns)
    columns = [
        key for key in all_columns if key in _ENVIRONMENT_COLUMNS or key.endswith("_version")
    ]
    return {key: sorted(runs[key].dropna().unique().tolist()) for key in columns}


def _reproduction_readme(folder: Path, suites: dict[str, pd.DataFrame]) -> str:
    suite_lines = (
        f"  {name}: {len(runs)} runs, {' and '.join(sorted(runs['backend'].unique()))}"
        for name, runs in sorted(suites.items())
    )
    commands = (folder / COMMANDS).read_text(encoding="utf-8").splitlines()
    return _README.read_text("utf-8").format(
        name=folder.name,
        suites="\n".join(suite_lines),
        commands="\n".join(f"  .venv/bin/{command}" for command in commands),
    )


def _pack(name: str, files: Files) -> bytes:
    """Return a tar.gz with the files, and their manifest, in a folder of that name."""
    manifest = "".join(
        f"{hashlib.sha256(content).hexdigest()}  {path}\n"
        for path, content in sorted(files.items())
    )
    raw = io.BytesIO()
    # The header of the archive has no name and no time, or the bytes would differ.
    with (
        gzip.GzipFile(filename="", fileobj=raw, mode="wb", mtime=0) as packed,
        tarfile.open(fileobj=packed, mode="w", format=tarfile.PAX_FORMAT) as archive,
    ):
        for path, content in sorted({**files, MANIFEST: manifest.encode()}.items()):
            entry = tarfile.TarInfo(f"{name}/{path}")
            entry.size, entry.mode = len(content), 0o644
            archive.addfile(entry, io.BytesIO(content))
    return raw.getvalue()
