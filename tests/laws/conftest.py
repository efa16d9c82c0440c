"""Gives each property-based test the seeds of this run."""

from collections.abc import Iterator
from itertools import count

import pytest

from tests import seeds
from tests.laws.drawn import Draw


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a test that takes `draw` once per seed."""
    if "draw" in metafunc.fixturenames:
        chosen = seeds.of_run(metafunc.config)
        is_costly = metafunc.definition.get_closest_marker("one_draw")
        if is_costly and not metafunc.config.getoption("--laws"):
            chosen = chosen[:1]
        metafunc.parametrize("draw", chosen, indirect=True)


@pytest.fixture
def draw(request: pytest.FixtureRequest) -> Draw:
    """Return the choices of one seed."""
    return Draw(request.param)


@pytest.fixture
def draws(pytestconfig: pytest.Config) -> Iterator[Draw]:
    """Return the choices of consecutive seeds, for a property that promises a rate."""
    return map(Draw, count(seeds.of_run(pytestconfig).start))
