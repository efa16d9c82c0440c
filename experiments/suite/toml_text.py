"""Reads TOML as people type and paste it."""

import re
import tomllib
from contextlib import suppress
from typing import Any

from actors.plugins.spelling import plain


def read_toml(text: str) -> dict[str, Any]:
    """Parse TOML, also with the quotes, spaces and line ends of other programs."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        typed = plain(_MARKDOWN_FENCE.sub("", text.replace("\r", "\n")))
        with suppress(tomllib.TOMLDecodeError):
            return tomllib.loads(typed)
        raise error from None


_MARKDOWN_FENCE = re.compile(r"^\s*```.*$", re.MULTILINE)
