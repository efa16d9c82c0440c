"""Every test belongs to a tier, and `make test` has none that needs Ray or a browser."""

import pytest

pytest_plugins = ["pytester"]

TESTS = """
import pytest
from hypothesis import given, strategies

def test_short(): pass

@pytest.mark.sampled(every=3, first=1)
@pytest.mark.parametrize("number", range(5))
def test_sampled(number): pass

def test_seeded(fresh_seeds): pass

@given(strategies.none())
def test_given(value): pass

@pytest.mark.system
def test_system(): pass

def test_page(browser): pass

@pytest.mark.ray(own_cluster=True)
def test_job(): pass

@pytest.mark.ray
def test_actors(): pass

@pytest.mark.long
def test_long(): pass

@pytest.mark.release
def test_release(): pass
"""


@pytest.fixture
def collect(pytester, pytestconfig):
    pytester.makeini("[pytest]\nmarkers = " + "\n  ".join(pytestconfig.getini("markers")))
    pytester.makeconftest(
        "from tests.conftest import pytest_addoption, pytest_collection_modifyitems"
    )
    pytester.makepyfile(TESTS)

    def selected(*options):
        run = pytester.inline_run("--collect-only", "-pno:dash", *options)
        items = run.getcall("pytest_collection_finish").session.items
        return {item.name.removeprefix("test_"): item for item in items}

    return selected


@pytest.mark.parametrize(
    ("options", "names"),
    [
        (["-m", "not system"], "short sampled[1] sampled[4] seeded given"),
        (["-m", "system"], "system page job actors"),
        (["--long", "-m", "long"], "sampled[0] sampled[2] sampled[3] seeded given long"),
        (["--long", "-m", "release"], "release"),
    ],
)
def test_each_tier_selects_its_tests(collect, options, names):
    assert collect(*options).keys() == {*names.split()}


def test_only_tests_with_ray_or_a_browser_are_retried(collect):
    retried = {name for name, item in collect().items() if item.get_closest_marker("flaky")}
    assert retried == {"page", "job", "actors"}


def test_groups_start_first(collect):
    assert [*collect()][:3] == ["actors", "job", "page"]
