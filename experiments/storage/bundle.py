"""`paxoscope bundle`: pack results into one archive, for artifact evaluation.

The input is a result folder or a reproduction. The archive also has a README, the versions of the
software, and a manifest with checksums.

The archive is deterministic: the same folder and installed packages give the same bytes.
"""

import gzip
import hashlib
import io
import json
import os
import tarfile
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

from experiments.errors import InputError
from experiments.storage import environment, presentations, store
from experiments.storage.atomic_files import replace_file
from experiments.storage.journal import JOURNAL_FILE
from experiments.storage.notes import NOTES_FILE
from experiments.storage.reproduction_files import COMMANDS, MESSAGES, OPTIONS_FILE, SCORECARD
from experiments.storage.settled import SETTLED_FILE
from experiments.storage.store import RUNS_FILE, SUITE_FILE
from experiments.storage.table_files import read_file

MANIFEST = "MANIFEST.sha256"
_TOP_LEVEL_FILES = ("report.html", SCORECARD, COMMANDS, OPTIONS_FILE)
_ENVIRONMENT_COLUMNS = ("commit", "os", "cpu_model", "cores", "memory_bytes", "backend", "profile")

_README = Path(__file__).with_name("bundle_readme.txt")
_RESULTS_README = Path(__file__).with_name("results_readme.txt")
_REPEAT_SCRIPT = Path(__file__).with_name("repeat.sh")

PAPER = "paper"
"""The folder with the files for a paper, beside the results."""
_UNFINISHED_SWEEP = "a sweep is running or was killed; repeat"
"""Begins an error message, which goes on with the command to repeat."""


def write(folder: Path, out: Path | None = None) -> Path:
    """Pack a result folder or a finished reproduction, and return the path of the archive.

    It is `out`, or by default FOLDER.tar.gz. Raises InputError if a table is damaged, or if a sweep
    has not ended.
    """
    folder = Path(os.path.abspath(folder))  # "." has no name.
    is_result_folder = (folder / RUNS_FILE).is_file()
    files = _result_folder_files(folder) if is_result_folder else _reproduction_files(folder)
    path = out or folder.with_name(f"{folder.name}.tar.gz")
    if not path.name or path.is_dir():
        raise InputError(f"--out {path}: must name a file, such as {path / folder.name}.tar.gz")
    replace_file(path, _pack(folder.name, files))
    return path


# --- Contents -----------------------------------------------------------------------------------

Files = dict[str, bytes]
"""The content of each file of an archive but the manifest, by its path there."""


def _result_folder_files(folder: Path) -> Files:
    """Return the files of a result folder, and the code that repeats its runs."""
    runs = store.read_runs(folder)
    backends = " and ".join(sorted(runs["backend"].unique()))
    readme = _RESULTS_README.read_text("utf-8").format(
        name=folder.name, suite=runs["suite"].iloc[0], runs=len(runs), backends=backends
    )
    documents = [folder / "report.html", folder / NOTES_FILE, *folder.glob(f"{PAPER}/*")]
    return {
        **_suite_files(folder, "run"),
        **{_relative_name(path, folder): path.read_bytes() for path in documents if path.is_file()},
        **_source_files(),
        **_metadata_files(readme, _recorded_environment(runs)),
        _REPEAT_SCRIPT.name: _REPEAT_SCRIPT.read_bytes(),
    }


def _reproduction_files(folder: Path) -> Files:
    """Return the files of a reproduction: each suite's files, and the overall report."""
    for name in _TOP_LEVEL_FILES:
        if not (folder / name).is_file():
            remedy = "bundle a result folder, or what `paxoscope reproduce` made"
            raise InputError(f"{folder}: no {name} here; {remedy}")
    if journal := next(folder.glob(f"*/{JOURNAL_FILE}"), None):
        raise InputError(f"{journal.parent}: {_UNFINISHED_SWEEP} `paxoscope reproduce` first")
    suites = {
        path.parent.name: store.read_runs(path.parent) for path in folder.glob(f"*/{RUNS_FILE}")
    }
    files = {name: (folder / name).read_bytes() for name in _TOP_LEVEL_FILES}
    for path in folder.glob(f"{MESSAGES}/*.parquet"):
        files[_relative_name(path, folder)] = read_file(path, folder)
    for suite in suites:
        in_suite = _suite_files(folder / suite, "reproduce")
        files |= {f"{suite}/{name}": content for name, content in in_suite.items()}
    versions = {name: _recorded_environment(runs) for name, runs in suites.items()}
    return {**files, **_metadata_files(_reproduction_readme(folder, suites), versions)}


def _suite_files(folder: Path, command: str) -> Files:
    """Return the suite and the tables of a result folder. `command` resumes an unfinished sweep."""
    if (folder / JOURNAL_FILE).exists():
        raise InputError(f"{folder}: {_UNFINISHED_SWEEP} `paxoscope {command}` first")
    store.read_suite(folder)  # Raises an error if it is damaged.
    tables = store.read_measurement_files(folder)
    presentations.load(folder)  # Raises an error if they are damaged.
    side_files = folder / presentations.FILE, folder / SETTLED_FILE
    return {
        SUITE_FILE: (folder / SUITE_FILE).read_bytes(),
        RUNS_FILE: read_file(folder / RUNS_FILE, folder),
        **{path.name: path.read_bytes() for path in side_files if path.is_file()},
        **{_relative_name(path, folder): content for path, content in tables.items()},
    }


def _source_files() -> Files:
    """Return the source code of Paxoscope, and in source/requirements.txt the packages it needs."""
    with TemporaryDirectory() as copy:
        environment.copy_code(Path(copy))
        files = {
            _relative_name(path, Path(copy)): path
            for path in Path(copy).rglob("*")
            if path.is_file()
        }
        code = {f"source/{name}": path.read_bytes() for name, path in files.items()}
    requirements = "".join(f"{package}\n" for package in environment.requirements())
    return {**code, "source/requirements.txt": requirements.encode()}


def _metadata_files(readme: str, versions: Mapping[str, object]) -> Files:
    """Return the files that describe an archive and the software that made it.

    This requirements.txt has the exact version of every installed package. The script that repeats
    the runs installs only the packages in source/requirements.txt, at these versions.
    """
    packages = [
        f"{name}=={version}\n" for name, version in environment.installed_versions().items()
    ]
    return {
        "README.txt": readme.encode(),
        "requirements.txt": "".join(sorted(packages)).encode(),
        "versions.json": f"{json.dumps(versions, indent=1, sort_keys=True)}\n".encode(),
    }


def _relative_name(path: Path, folder: Path) -> str:
    return path.relative_to(folder).as_posix()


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
