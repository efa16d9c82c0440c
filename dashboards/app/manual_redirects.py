"""Redirects from the manual's former pages and anchors, for the dashboard and the Sphinx site.

Browsers do not send anchors to the server, so a script in each affected page does the redirect.
"""

import json
import posixpath
import tomllib
from collections.abc import Mapping
from html import escape
from pathlib import Path

TABLE = "docs/redirects.toml"
SCRIPT = "docs/site/static/redirect.js"

WHOLE_PAGE = ""
"""The anchor that holds a removed page's default target."""


def read(table: Path) -> dict[str, dict[str, str]]:
    """Return the new address for each former page and anchor, relative to that page."""
    return {
        page: {
            anchor: posixpath.relpath(f"/{target}", posixpath.dirname(f"/{page}"))
            for anchor, target in targets.items()
        }
        for page, targets in tomllib.loads(table.read_text(encoding="utf-8")).items()
    }


def script_tag(targets: Mapping[str, str], script_url: str) -> str:
    """Return the HTML element that redirects one page's former anchors."""
    encoded = escape(json.dumps(targets))
    return f'<script src="{escape(script_url)}" data-targets="{encoded}"></script>'


def moved_page(targets: Mapping[str, str], script_url: str) -> str:
    """Return the HTML that replaces a removed page."""
    return (
        '<!doctype html><html lang="en"><meta charset="utf-8"><title>Moved</title>'
        f"{script_tag(targets, script_url)}"
        f'<a href="{escape(targets[WHOLE_PAGE])}">This page has moved.</a></html>'
    )
