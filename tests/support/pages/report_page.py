"""Parses the HTML of a report."""

from html.parser import HTMLParser

WARNINGS_HEADING = "Run warnings"


class Page(HTMLParser):
    """Collects the tags with their attributes and the headings of a page."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.headings: list[str] = []
        self._open = ""
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))
        self._open = tag

    def handle_data(self, data: str) -> None:
        if self._open == "h2" and data.strip():
            self.headings.append(data.strip())

    def count(self, tag: str) -> int:
        return sum(each == tag for each, _ in self.tags)
