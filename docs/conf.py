"""Configures Sphinx, which builds the manual: `make docs`.

The source folder is the repository, so that pages can link to its other pages and files. Pages are
plain Markdown. The navigation comes from the lists of links in docs/contents.md.
"""

import re
from pathlib import Path

from pygments.lexers.special import TextLexer
from sphinx.application import Sphinx

from experiments import __version__

project = "Paxoscope"
release = __version__

root_doc = "docs/index"
include_patterns = ["*.md", "docs/**"]
exclude_patterns = [".*", "build", "results", "site"]  # Large folders that need no search.

extensions = ["myst_parser"]
source_suffix = {".md": "markdown"}
myst_heading_anchors = 4
myst_enable_extensions = ["html_image"]
smartquotes = False  # They would make a dash of the hyphens in --set.
highlight_language = "text"
suppress_warnings = ["misc.highlighting_failure"]

html_theme = "furo"
html_title = f"Paxoscope {release}"
html_static_path = ["site/static"]
html_css_files = ["manual.css"]
html_extra_path = ["site/index.html"]
html_js_files = [("search_ranking.js", {"defer": "defer"})]  # After the scripts of the search.
html_copy_source = html_show_copyright = html_show_sphinx = html_use_index = False


def setup(app: Sphinx) -> None:
    """Add the navigation, and show fault schedules as plain text."""
    app.connect("source-read", _add_navigation)
    app.add_lexer("faults", TextLexer)


def _add_navigation(app: Sphinx, name: str, source: list[str]) -> None:
    """Append a hidden table of contents to the first page, for each list of docs/contents.md."""
    if name != root_doc:
        return
    contents = (Path(app.srcdir) / "docs" / "contents.md").read_text(encoding="utf-8")
    sections: dict[str, list[str]] = {}
    titles: list[str] = []
    for line in contents.splitlines():
        if heading := re.match(r"##(#?) (.+)", line):
            titles = [*titles[: len(heading[1])], heading[2]]
        elif link := re.match(r"- \[(.+?)\]\(([\w./-]+)\.md\)", line):
            sections.setdefault(": ".join(titles), []).append(f"{link[1]} <{link[2]}>")
    for caption, entries in sections.items():
        options = ["```{toctree}", ":hidden:", f':caption: "{caption}"']
        source[0] += "\n".join(["\n", *options, "", *entries, "```"])
