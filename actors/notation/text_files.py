"""Reads the text files that users supply."""

import json
from io import BytesIO, TextIOWrapper


def decode(content: bytes, errors: str = "strict") -> str:
    """Return the text of a file in UTF-8 or UTF-16, with plain newlines. Raise ValueError."""
    try:
        return TextIOWrapper(BytesIO(content), json.detect_encoding(content), errors).read()
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line} is not in UTF-8; save the file as UTF-8") from error
