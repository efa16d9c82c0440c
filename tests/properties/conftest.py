"""Gives each property-based test the seeds of this run."""

import pytest

from tests import seeds
from tests.properties.drawn import Draw


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a test that takes `draw` once per seed."""
    if "draw" in metafunc.fixturenames:
        metafunc.parametrize("draw", seeds.of_run(metafunc.config), indirect=True)


@pytest.fixture
def draw(request: pytest.FixtureRequest) -> Draw:
    """Return the choices of one seed."""
    return Draw(request.param)
