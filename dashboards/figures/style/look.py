"""Provides the style sheet that the dashboard, the manual and the reports share."""

from pathlib import Path

from dashboards.figures.style import theme

_RULES = "".join(
    Path(__file__).with_name(name).read_text(encoding="utf-8")
    for name in ("look.css", "claims.css", "baseline.css", "ratio_maps.css")
)

RESULT_RULES = Path(__file__).with_name("result.css").read_text(encoding="utf-8")
"""The rules for a sweep's first screen, which notebooks need separately."""


def style_sheet() -> str:
    """Return the shared rules, with the font and the colours of the light scheme as variables."""
    return f":root{{--font:{theme.FONT};{colours('light')}}}{_RULES}{RESULT_RULES}"


def system_style_sheet() -> str:
    """Return the shared rules for a page that follows the system's light or dark scheme."""
    dark = f"@media (prefers-color-scheme:dark){{:root{{{colours('dark')}}}}}"
    return f"{style_sheet()}{dark}:root{{color-scheme:light dark}}"


def colours(scheme_name: str) -> str:
    """Return the declarations of the CSS variables that hold the colours of a scheme."""
    scheme = theme.SCHEMES[scheme_name]
    variables = {
        "ink": scheme.ink,
        "muted": scheme.muted,
        "line": scheme.grid,
        "edge": scheme.edge,
        "card": scheme.paper,
        "page": scheme.page,
        "link": scheme.link,
    }
    return "".join(f"--{name}:{colour};" for name, colour in variables.items())
