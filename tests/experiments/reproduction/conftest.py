"""Fixtures: a reproduction on fake backends."""

from pathlib import Path

import pytest

from tests.support.fake_backend import use_fake_backends
from tests.support.fake_reproduction import Stage


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    stage = Stage(tmp_path / "out")
    use_fake_backends(stage.backend)
    return stage
