"""Gives each law its seeds: one in `make test`, more with `--long`, or those of `--laws`."""

import pytest

from tests.laws.drawn import Draw

SHORT, LONG = 1, 10


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a test that takes `draw` once for each seed."""
    if "draw" in metafunc.fixturenames:
        count = LONG if metafunc.config.getoption("--long") else SHORT
        first, _, last = (metafunc.config.getoption("--laws") or f"1..{count}").partition("..")
        metafunc.parametrize("draw", range(int(first), int(last or first) + 1), indirect=True)


@pytest.fixture
def draw(request: pytest.FixtureRequest) -> Draw:
    """Return the choices of one seed."""
    return Draw(request.param)
