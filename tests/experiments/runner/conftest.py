"""Made-up real hosts for the tests of automatic sweeps."""

from pathlib import Path

import pytest

from tests.support.fake_real_hosts import FakeRealHosts


@pytest.fixture
def hosts(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeRealHosts:
    return FakeRealHosts(monkeypatch, tmp_path / "results")
