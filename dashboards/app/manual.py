"""Serves the manual, so that every page can link to it without a web address or Sphinx.

Its pages are plain Markdown, and are converted on request. A checkout has them in `docs`. An
installed package has them in `share/paxoscope` of its environment, as pyproject.toml says.
"""

import re
from functools import cache
from html import escape
from importlib import metadata
from pathlib import Path
from urllib.parse import unquote, urlsplit

from dash import Dash
from flask import abort, redirect, send_file
from markdown_it import MarkdownIt
from markdown_it.token import Token
from werkzeug import Response

from dashboards.app.prefix import address
from dashboards.figures.style import look
from experiments.storage.environment import ROOT

PATH = "/manual/"

FIRST_PAGE = "docs/index.md"

PATTERNS = (
    "*.md",
    "docs/**/*.md",
    "docs/images/*.png",
    "docs/*.ipynb",
    "docs/cluster/*.*",
    "docs/cluster/kubernetes/*",
)
"""The files of the manual: its pages, pictures and linked examples."""

_STYLE = """
body { overflow-wrap: break-word; }
nav { display: flex; gap: 26px; padding: 12px max(12px, 50% - 440px); background: var(--card);
  border-bottom: 1px solid var(--line); }
main.card { box-sizing: border-box; max-width: 880px; margin: 20px auto;
  padding: 28px min(4%, 40px); font-size: 15px; line-height: 1.6; }
h2 { margin-top: 32px; font-size: 18px; }
h3 { margin-top: 24px; font-size: 15px; }
a:not([href]) { color: inherit; }
code { font-size: 0.88em; }
pre { padding: 0.75rem; overflow-x: auto; background: var(--page); border-radius: var(--radius); }
table { display: block; overflow-x: auto; border-collapse: collapse; }
th, td { padding: 0.3rem 0.6rem; border: 1px solid var(--line); text-align: left; }
img { max-width: 100%; }
"""


def connect(app: Dash) -> None:
    """Serve each file of the manual at its path in the repository, so that its links work."""

    def open_manual() -> Response:
        return redirect(PATH + FIRST_PAGE)

    def send_manual_file(name: str) -> Response:
        path = files().get(name)
        if path is None:
            abort(404, "The manual has no such page.")
        if path.suffix == ".md":
            return Response(render(path), mimetype="text/html")
        return send_file(path, mimetype="image/png" if path.suffix == ".png" else "text/plain")

    app.server.add_url_rule(PATH, view_func=open_manual)
    app.server.add_url_rule(f"{PATH}<path:name>", view_func=send_manual_file)


@cache
def files() -> dict[str, Path]:
    """Return the files of the manual by their paths in the repository. No others are served."""
    folder = _folder()
    if folder is None:
        return {}
    paths = [path for pattern in PATTERNS for path in folder.glob(pattern) if path.is_file()]
    return {path.relative_to(folder).as_posix(): path for path in paths}


def _folder() -> Path | None:
    """Return the folder that contains `docs`, or None if only the code was copied here."""
    if (ROOT / "pyproject.toml").is_file() and (ROOT / FIRST_PAGE).is_file():
        return ROOT.resolve()
    for package in metadata.distributions(name="paxoscope", path=[str(ROOT)]):
        for file in package.files or ():
            if file.match(f"share/paxoscope/{FIRST_PAGE}"):
                return Path(file.locate()).resolve().parents[1]
    return None


def render(path: Path) -> str:
    """Return a page of the manual as HTML."""
    markdown = MarkdownIt("commonmark").enable("table")
    tokens = markdown.parse(path.read_text(encoding="utf-8"))
    headings = _add_anchors(tokens)
    for token in tokens:
        _disable_missing_links(token.children or [], path.parent)
    title = escape(headings[0] if headings else "Manual")
    style = look.system_style_sheet() + _STYLE
    root = address("/")
    contents = address(PATH + FIRST_PAGE)
    return (
        '<!doctype html><html lang="en"><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        f'<link rel="icon" href="{root}_favicon.ico">'
        f"<title>{title} - Paxoscope</title><style>{style}</style>"
        f'<nav><a href="{root}">Dashboard</a><a href="{contents}">Contents</a></nav>'
        f'<main class="card">{markdown.renderer.render(tokens, markdown.options, {})}</main></html>'
    )


def _add_anchors(tokens: list[Token]) -> list[str]:
    """Give each heading the id that GitHub and Sphinx give it. Return the headings."""
    headings = []
    earlier_anchors: list[str] = []
    for index, token in enumerate(tokens):
        if token.type == "heading_open":
            content = tokens[index + 1]
            heading = "".join(part.content for part in content.children or ())
            anchor = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
            duplicates = earlier_anchors.count(anchor)
            token.attrSet("id", f"{anchor}-{duplicates}" if duplicates else anchor)
            earlier_anchors.append(anchor)
            headings.append(heading)
    return headings


def _disable_missing_links(tokens: list[Token], folder: Path) -> None:
    """Leave only the text of links to files that are not served, such as source code."""
    served = set(files().values())
    for token in tokens:
        if token.type == "link_open":
            target = urlsplit(str(token.attrGet("href")))
            is_to_file = target.path and not target.scheme
            if is_to_file and (folder / unquote(target.path)).resolve() not in served:
                del token.attrs["href"]
