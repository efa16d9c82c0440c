"""Writes the playground, with its editor and reports, as a folder for any web server."""

import ast
import gzip
from collections.abc import Iterable, Mapping
from hashlib import sha256
from importlib import resources
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from jinja2 import Environment, PackageLoader, StrictUndefined

from dashboards.playground import player
from dashboards.playground.lessons import LESSONS
from dashboards.playground.site import downloads, modules
from dashboards.report import folder_report
from experiments.errors import InputError
from experiments.results.atomic_files import make_folder, replace_files
from experiments.teaching.exercises.catalogue import TUTORIAL, Exercise
from experiments.teaching.play_requests import FILES, answer_plays

_PAGE = "index.html"
_ENVIRONMENT = Environment(
    loader=PackageLoader("dashboards.playground", "site"),
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
)


def write(folder: Path, *, results: Iterable[Path] = (), offline: bool = False) -> int:
    """Write the site, with the reports of result folders, and return its size in bytes.

    An `offline` site needs no other host. Raises InputError if results have the same name, or if
    they or the files of others cannot be read.
    """
    reports: dict[str, Path] = {}
    for path in results:
        if reports.setdefault(path.resolve().name, path) is not path:
            raise InputError(f"{path}: another report has this name; rename the folder")
    lock = downloads.lock(offline=offline)
    pyodide = downloads.pyodide(lock) if offline else {}
    code_mirror = {
        f"codemirror/{name}": content
        for name, content in (downloads.code_mirror() if offline else {}).items()
    }
    code = modules.archive()
    python = {
        # With another address after each change, because browsers keep files for a while.
        "code": (f"paxoscope.tar.xz?{_digest(code)}", downloads.integrity(code)),
        "image": _digest(downloads.PYODIDE.encode(), *pyodide.values(), code),
        "runtime": "pyodide/" if offline else downloads.PYODIDE,
        "lock": lock,
        "hashes": downloads.hashes(lock),
        "bytes": sum(map(len, pyodide.values())) or downloads.PYODIDE_BYTES,
    }
    setup = {
        **player.setup(),
        "player": "player.js",
        "python": python,
        "files": [_editable(file) for file in FILES.values()],
        "codeMirror": [
            (name, downloads.integrity(content)) for name, content in code_mirror.items()
        ]
        if offline
        else downloads.LINKS,
    }
    scripts = _scripts()
    page = _ENVIRONMENT.get_template(_PAGE).render(
        setup=setup,
        sheets=[name for name in scripts if name.endswith(".css")],
        reports=reports,
    )
    plays = {each.key: answer_plays(urlencode(each.script)).encode() for each in LESSONS}
    files = {
        _PAGE: page.encode(),
        "paxoscope.tar.xz": code,
        **scripts,
        **{f"plays/{key}.json.gz": gzip.compress(each, mtime=0) for key, each in plays.items()},
        **{f"pyodide/{name}": content for name, content in pyodide.items()},
        **code_mirror,
        **{
            f"reports/{name}.html": folder_report.render(path).encode()
            for name, path in reports.items()
        },
    }
    paths = {folder / name: content for name, content in files.items()}
    for parent in {path.parent for path in paths}:
        make_folder(parent)
    replace_files(paths, folder)
    return sum(map(len, files.values()))


def _editable(file: Exercise) -> dict[str, Any]:
    """Return a protocol for the editor."""
    is_tutorial = file is TUTORIAL
    lines = file.source.splitlines(keepends=True)
    head_lines = ast.parse(file.source).body[0].end_lineno or 0
    return {
        **player.looks([file.name])[0],
        "label": "Your code",
        "title": "A protocol of your own" if is_tutorial else file.title,
        "task": f"{file.title}. Change the code, then play it." if is_tutorial else file.task,
        "hints": file.hints,
        "hosts": file.hosts[0],
        "head": "".join(lines[: head_lines + 1]),
        "source": "".join(lines[head_lines + 1 :]),
    }


def _scripts() -> Mapping[str, bytes]:
    """Return the scripts and styles of the page, and the script for saved plays."""
    modules = [file for file in player.SCRIPTS.iterdir() if file.name.endswith(".js")]
    own = resources.files("dashboards.playground.site").iterdir()
    files = {
        **{f"playground/{file.name}": file for file in modules},
        **{name: player.SCRIPTS / name for name in player.STYLE_SHEETS},
        **{file.name: file for file in own if file.name.endswith((".js", ".css"))},
    }
    script = player.script().encode()
    return {"player.js": script} | {name: file.read_bytes() for name, file in files.items()}


def _digest(*contents: bytes) -> str:
    return sha256(b"".join(contents)).hexdigest()[:16]
