"""Made-up real hosts for the tests of automatic sweeps."""

from pathlib import Path

import pytest

from tests.support.fake_real_hosts import FakeRealHosts


@pytest.fixture
def hosts(tmp_path: Path) -> FakeRealHosts:
    return FakeRealHosts(tmp_path / "results")
