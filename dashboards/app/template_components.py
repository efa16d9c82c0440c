"""Converts a rendered report template to Dash components, so that it can hold live graphs.

For static content, the attribute `data-markup` is faster; see `markup.js`.
"""

from collections.abc import Sequence
from html.parser import HTMLParser
from typing import Any

from dash import html
from markupsafe import Markup


class TemplateComponents(HTMLParser):
    """Builds the components of one template, which must close all its tags."""

    def __init__(self) -> None:
        super().__init__()
        self._slots: list[Sequence[Any]] = []
        self._open_children: list[list[Any]] = [[]]

    def slot(self, components: Sequence[Any]) -> Markup:
        """Return a placeholder for the template, which `convert` replaces with `components`."""
        self._slots.append(components)
        return Markup('<slot name="{}"></slot>').format(len(self._slots) - 1)

    def convert(self, markup: str) -> Any:
        """Return the component of the markup's only top-level element."""
        self.feed(markup)
        ((root,),) = self._open_children
        return root

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Open an element, or fill a slot."""
        props = {"className" if name == "class" else name: value or "" for name, value in attrs}
        children: list[Any] = []
        if tag == "slot":
            self._open_children[-1] += self._slots[int(props["name"])]
        else:
            self._open_children[-1].append(getattr(html, tag.capitalize())(children, **props))
        self._open_children.append(children)

    def handle_endtag(self, _tag: str) -> None:
        """Close the innermost element."""
        self._open_children.pop()

    def handle_data(self, data: str) -> None:
        """Add text, except for the line breaks between tags."""
        if data.strip("\n"):
            self._open_children[-1].append(data)
