"""Loads custom protocols from source text for one test, and extensions from test modules."""

import pytest

from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS, Protocol
from actors.services.registry import SERVICES
from tests.docs import pages


def load(monkeypatch: pytest.MonkeyPatch, name: str, source: str) -> Protocol:
    """Return the protocol that `source` defines. It is known by `name` until the test ends."""
    monkeypatch.setattr(PROTOCOLS, "_loaded", dict(PROTOCOLS._loaded))
    return PROTOCOLS.load(name, source)


def imported(name: str) -> str:
    """Import a `module:ATTRIBUTE` as a suite that names it would, and return that name."""
    extensions = PROTOCOLS if name.endswith("PROTOCOL") else SERVICES
    with importing_users_code():
        extensions.find(name)
    return name


def example() -> str:
    """Return the source of the example protocol in the manual."""
    return pages.example("Add a protocol")
