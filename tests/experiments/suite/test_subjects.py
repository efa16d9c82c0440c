"""The built-in suites by subject."""

from experiments.suite import built_in_suites
from experiments.suite.subjects import suites_by_subject


def test_each_built_in_suite_has_one_subject_and_a_description() -> None:
    groups = suites_by_subject().values()
    assert sorted(name for suites in groups for name in suites) == sorted(built_in_suites())
    assert all(suites and all(suites.values()) for suites in groups)
