"""Loads protocols of users from texts, for one test."""

import pytest

from actors.protocols.registry import PROTOCOLS, Protocol


def load(monkeypatch: pytest.MonkeyPatch, name: str, source: str) -> Protocol:
    """Return the protocol that `source` defines. It is known by `name` until the test ends."""
    monkeypatch.setattr(PROTOCOLS, "_loaded", dict(PROTOCOLS._loaded))
    return PROTOCOLS.load(name, source)
