"""Fixtures: a reproduction on fake backends."""

from pathlib import Path

import pytest

from experiments.runner import backends
from tests.support.fake_reproduction import Stage


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    stage = Stage(tmp_path / "out")
    monkeypatch.setattr(backends, "backends_for", stage.backends_for)
    return stage
