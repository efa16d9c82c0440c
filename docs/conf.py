"""Configures Sphinx, which builds the manual: `make docs`.

The source folder is the repository, so that pages can link to its other pages and files. Pages are
plain Markdown. The navigation is the first list of links in docs/index.md.
"""

import re
from pathlib import Path

from pygments.lexers.special import TextLexer
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.util import docname_join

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

_LINK_TO_PAGE = re.compile(r"\[([^]]+)\]\(([\w./-]+)\.md\)")


def setup(app: Sphinx) -> None:
    """Add the navigation, and show fault schedules as plain text."""
    app.connect("source-read", _add_navigation)
    app.connect("env-updated", _allow_pages_outside_the_navigation)
    app.add_lexer("faults", TextLexer)


def _add_navigation(_: Sphinx, name: str, source: list[str]) -> None:
    """Append a hidden table of contents to the first page, with the links of its first section."""
    if name != root_doc:
        return
    first_section = source[0].split("\n## ")[1]
    entries = [f"{title} <{page}>" for title, page in _LINK_TO_PAGE.findall(first_section)]
    source[0] += "\n".join(["\n", "```{toctree}", ":hidden:", "", *entries, "```"])


def _allow_pages_outside_the_navigation(app: Sphinx, environment: BuildEnvironment) -> None:
    """Let Sphinx warn only about pages to which the first page has no link."""
    first_page = Path(app.srcdir, f"{root_doc}.md").read_text(encoding="utf-8")
    for _, page in _LINK_TO_PAGE.findall(first_page):
        environment.metadata[docname_join(root_doc, page)]["orphan"] = True
