"""Writes the playground as a static site for any web server.

The site needs no Python on the server. It simulates in the browser with Pyodide, a build of Python
for browsers, and has an editor for exercises, which uses CodeMirror. `write` collects these files:

    index.html, *.js, *.css    the page and its scripts
    paxoscope.tar.xz           our Python modules, which Pyodide imports
    plays/                     a recording of each lesson, which can be shown without Python
    reports/                   the reports of any result folders
    pyodide/, codemirror/      only in an offline site; others load them from a CDN
"""

import ast
import gzip
from collections.abc import Iterable, Mapping
from hashlib import sha256
from importlib import resources
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from jinja2 import Environment, PackageLoader, StrictUndefined

from dashboards import folder_report
from dashboards.playground import player
from dashboards.playground.lessons import LESSONS
from dashboards.playground.site import downloads, modules
from experiments.errors import InputError
from experiments.extras.teaching.exercises.catalogue import TUTORIAL, Exercise
from experiments.extras.teaching.play_requests import FILES, answer_plays
from experiments.storage import Output

_PAGE = "index.html"
_ARCHIVE = "paxoscope.tar.xz"
_ENVIRONMENT = Environment(
    loader=PackageLoader("dashboards.playground", "site"),
    autoescape=True,
    undefined=StrictUndefined,
    trim_blocks=True,
)


def write(folder: Path, *, results: Iterable[Path] = (), offline: bool = False) -> int:
    """Write the site, with the reports of result folders, and return its size in bytes.

    An `offline` site includes Pyodide and CodeMirror, so that it needs no other host. Raises
    InputError if two result folders have the same name, if a file cannot be read, or if a user's
    file is in the way.
    """
    reports = _by_report_name(results)
    lock = downloads.read_lock(offline=offline)
    pyodide = downloads.pyodide(lock) if offline else {}
    code_mirror, code_mirror_links = _code_mirror(offline=offline)
    code = modules.archive()
    scripts = _scripts()
    setup = {
        **player.setup(),
        "player": "player.js",
        "python": _python_setup(code, scripts["worker.js"], lock, pyodide),
        "files": [_exercise_for_editor(file) for file in FILES.values()],
        "codeMirror": code_mirror_links,
    }
    page = _ENVIRONMENT.get_template(_PAGE).render(
        setup=setup,
        sheets=[name for name in scripts if name.endswith(".css")],
        reports=reports,
    )
    files = {_PAGE: page.encode(), _ARCHIVE: code, **scripts, **_recorded_lessons()}
    for name, content in pyodide.items():
        files[f"pyodide/{name}"] = content
    files |= code_mirror
    for name, path in reports.items():
        files[f"reports/{name}.html"] = folder_report.render(path).encode()
    is_earlier_site = (folder / _ARCHIVE).is_file()
    Output("site", folder, "choose another folder", lambda _: is_earlier_site).write(files)
    return sum(len(content) for content in files.values())


def _by_report_name(folders: Iterable[Path]) -> dict[str, Path]:
    """Return result folders by the names of their reports. Raises InputError for equal names."""
    by_name: dict[str, Path] = {}
    for path in folders:
        name = path.resolve().name
        if name in by_name:
            raise InputError(f"{path}: another report has this name; rename the folder")
        by_name[name] = path
    return by_name


def _code_mirror(*, offline: bool) -> tuple[dict[str, bytes], list[tuple[str, str]]]:
    """Return the files of CodeMirror to include, and the address and hash of each file to load."""
    if not offline:
        return {}, downloads.CODE_MIRROR_LINKS
    files = {f"codemirror/{name}": content for name, content in downloads.code_mirror().items()}
    return files, [(name, downloads.integrity(content)) for name, content in files.items()]


def _python_setup(
    code: bytes, worker: bytes, lock: Mapping[str, Any], pyodide: Mapping[str, bytes]
) -> dict[str, Any]:
    """Return what the page needs to start Python with our `code`, in the script `worker`.

    `lock` is Pyodide's list of packages. `pyodide` has the files of Pyodide if the site includes
    them, and is empty otherwise.
    """
    if pyodide:
        runtime = "pyodide/"
        size_bytes = sum(len(content) for content in pyodide.values())
    else:
        runtime = downloads.PYODIDE
        size_bytes = downloads.PYODIDE_BYTES
    return {
        # The address changes with the code, because browsers cache files for a while.
        "code": (f"{_ARCHIVE}?{_digest(code)}", downloads.integrity(code)),
        # The name under which the browser stores a snapshot of Python, for faster later starts.
        "image": _digest(downloads.PYODIDE.encode(), *pyodide.values(), code, worker),
        "runtime": runtime,
        "lock": lock,
        "hashes": downloads.hashes(lock),
        "bytes": size_bytes,
    }


def _recorded_lessons() -> dict[str, bytes]:
    """Return a file with the recording of each lesson, which the page can show without Python."""
    files = {}
    for lesson in LESSONS:
        plays = answer_plays(urlencode(lesson.script))
        files[f"plays/{lesson.key}.json.gz"] = gzip.compress(plays.encode(), mtime=0)
    return files


def _exercise_for_editor(file: Exercise) -> dict[str, Any]:
    """Return what the editor needs of an exercise, with its source split after the docstring."""
    is_tutorial = file is TUTORIAL
    lines = file.source.splitlines(keepends=True)
    docstring = ast.parse(file.source).body[0]
    head_lines = (docstring.end_lineno or 0) + 1  # With the empty line after it.
    (name_and_colour,) = player.looks([file.name])
    return {
        **name_and_colour,
        "label": "Your code",
        "title": "A protocol of your own" if is_tutorial else file.title,
        "task": f"{file.title}. Change the code, then play it." if is_tutorial else file.task,
        "hints": file.hints,
        "hosts": file.hosts[0],
        "head": "".join(lines[:head_lines]),
        "source": "".join(lines[head_lines:]),
    }


def _scripts() -> Mapping[str, bytes]:
    """Return the JavaScript and the style sheets of the site, by their paths in it."""
    files = {"player.js": player.script().encode()}  # Readers save it together with a play.
    for file in player.SCRIPTS.iterdir():
        if file.name.endswith(".js"):
            files[f"playground/{file.name}"] = file.read_bytes()
    for name in player.STYLE_SHEETS:
        files[name] = (player.SCRIPTS / name).read_bytes()
    for file in resources.files("dashboards.playground.site").iterdir():
        if file.name.endswith((".js", ".css")):
            files[file.name] = file.read_bytes()
    return files


def _digest(*contents: bytes) -> str:
    return sha256(b"".join(contents)).hexdigest()[:16]
