"""Loads custom protocols from source text, for one test."""

import pytest

from actors.protocols.registry import PROTOCOLS, Protocol
from tests.docs.pages import blocks, read


def load(monkeypatch: pytest.MonkeyPatch, name: str, source: str) -> Protocol:
    """Return the protocol that `source` defines. It is known by `name` until the test ends."""
    monkeypatch.setattr(PROTOCOLS, "_loaded", dict(PROTOCOLS._loaded))
    return PROTOCOLS.load(name, source)


def example() -> str:
    """Return the source of the example protocol in the manual."""
    return blocks(read("guides/protocol.md"), "python")[0]
