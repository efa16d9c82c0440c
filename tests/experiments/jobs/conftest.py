"""Fixtures: a fake cluster for jobs."""

from pathlib import Path

import pytest

from experiments.jobs import fetch, submit
from tests.support.fake_job_client import FakeClient


@pytest.fixture
def client(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeClient:
    """Return the client that the commands use."""
    monkeypatch.chdir(tmp_path)
    fake = FakeClient()
    for module in (submit, fetch):
        monkeypatch.setattr(module, "RayJobClient", lambda _: fake)
    return fake
