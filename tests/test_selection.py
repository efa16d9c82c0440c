"""`make test` runs a sample of the variants of a test, and `--long` all of them."""

import pytest

from tests import selection

pytest_plugins = ["pytester"]

TESTS = """
import pytest

@pytest.mark.sampled(every=3, first=1)
@pytest.mark.parametrize("number", range(6))
def test_sampled(number): pass

@pytest.mark.long
def test_long(): pass

def test_short(): pass
"""


def test_long_tests_and_variants_outside_the_sample_are_left_out(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\nmarkers = long\n  sampled\naddopts = -p no:dash")
    items = pytester.getitems(TESTS)
    short = {*items} - {*selection.long_tests(items)}
    assert {item.name for item in short} == {"test_sampled[1]", "test_sampled[4]", "test_short"}


def test_a_release_test_runs_only_if_its_marker_is_named(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\nmarkers = published\n  sampled\naddopts = -p no:dash")
    items = pytester.getitems(TESTS.replace("long", "published"))
    assert [item.name for item in selection.release_tests(items, "not ray")] == ["test_published"]
    assert [*selection.release_tests(items, "published and not alone")] == []
