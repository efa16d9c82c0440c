"""Removes node addresses and home folders from results, before they leave the machine.

Each address gets a name such as node-1, which is the same in all files, so tables still join. Other
programs' error texts may quote any address, so texts are searched whatever their column or key.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc

_NAMED_ADDRESS = re.compile(
    r"""(?x)
    (?: \baddress"?\s*[=:]\s*"  # The key of a survey's link, in TOML or JSON.
      | \b[0-9a-f]{6}@  # A node in the column `layout`.
      | --address[= ]'?(?:\w+://)? | \bray://  # A cluster's head in a command.
    ) ([A-Za-z0-9][\w.-]*\w) (?![\w.-]*:[0-9a-f]*:)
    """
)
"""Finds an address by its context, because it may be a host name."""
_IPV4 = r"(?<![\d.])\d{1,3}(?:\.\d{1,3}){3}(?!\.?\d)"
_IPV6 = r"(?<![\w.])(?:[0-9A-Fa-f]{0,4}:){2,7}[0-9A-Fa-f]{0,4}(?![\w])"
_NO_ADDRESSES = {"auto", "local", "localhost"}

_VERSIONS = re.compile(r"os|.*_version")
"""The columns whose values may look like IP addresses, such as Linux 5.15.153.1."""


class Redaction:
    """Replaces addresses and home folders. Call `learn` for all files before replacing in any."""

    def __init__(self) -> None:
        self.names: dict[str, str] = {}
        """The name of each address that has been replaced."""
        self._host_names: set[str] = set()

    def learn(self, content: str | pa.Table) -> None:
        """Note the host names that a file uses as node addresses."""
        found: set[str] = set()
        if isinstance(content, pa.Table) and "address" in content.column_names:
            found.update(filter(None, content["address"].to_pylist()))
        texts = [content] if isinstance(content, str) else _distinct_texts(content)
        for text in texts:
            found.update(_NAMED_ADDRESS.findall(text))
        self._host_names |= {name for name in found - _NO_ADDRESSES if _parse_ip(name) is None}

    def text(self, text: str) -> str:
        """Return a text without addresses and home folders. JSON and TOML stay valid."""
        by_length = sorted(self._host_names, key=len, reverse=True)
        hosts = [rf"(?<![\w.-]){re.escape(name)}(?![\w-])" for name in by_length]
        text = re.sub(_home_folders(), "~", text)
        return re.sub("|".join([*hosts, _IPV4, _IPV6]), self._replacement, text)

    def prose(self, text: str) -> str:
        """Return a text without home folders, and without the addresses that `text` has replaced.

        Prose and scripts have much that only resembles an address. A host name may be a word.
        """
        text = re.sub(_home_folders(), "~", text)
        for address in sorted(self.names, key=len, reverse=True):
            if not address.isalpha():
                spelling = re.escape(address).replace("_", r"\\?_")  # LaTeX escapes underscores.
                text = re.sub(rf"(?<![\w.-]){spelling}(?![\w-]|\.\w)", self.names[address], text)
        return text

    def table(self, table: pa.Table) -> pa.Table:
        """Return a table with `text` applied to its cells. If none changes, that is `table`."""
        for name in _text_columns(table):
            new = {text: self.text(text) for text in _distinct(table[name])}
            if name != "address":  # A host may be called "leader", like a value of another column.
                new |= {text: text for text in self._host_names & new.keys() if text.isalpha()}
            if any(text != replaced for text, replaced in new.items()):
                texts = [new.get(text, text) for text in table[name].to_pylist()]
                cells = pa.array(texts, table[name].type)
                table = table.set_column(table.column_names.index(name), name, cells)
        return table

    def _replacement(self, match: re.Match[str]) -> str:
        address = match[0]
        if address not in self._host_names:
            ip = _parse_ip(address)
            if ip is None and address.count(":") > 2:  # A port or a message may follow.
                address = address.rpartition(":")[0]
                ip = _parse_ip(address)
            if ip is None or ip.is_loopback or ip.is_unspecified:
                return match[0]
        name = self.names.setdefault(address, f"node-{len(self.names) + 1}")
        return name + match[0].removeprefix(address)


def _parse_ip(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(text)
    except ValueError:
        return None


def _home_folders() -> str:
    """Return a pattern for this user's home folder, and for the usual ones of other machines."""
    own = [re.escape(str(Path.home()))] if Path.home().name else []
    folders = "|".join([*own, r"/(?:home|Users)/[\w.@-]+"])
    return rf"(?<![\w.~/-])(?:{folders})(?![\w.-])"


def _text_columns(table: pa.Table) -> list[str]:
    return [
        field.name
        for field in table.schema
        if field.type in (pa.string(), pa.large_string()) and not _VERSIONS.fullmatch(field.name)
    ]


def _distinct_texts(table: pa.Table) -> Iterator[str]:
    for name in _text_columns(table):
        yield from _distinct(table[name])


def _distinct(column: pa.ChunkedArray) -> Iterable[str]:
    return filter(None, pc.unique(column).to_pylist())
