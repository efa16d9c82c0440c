"""What a check says that it has tested."""

from experiments.checking.coverage import describe_coverage
from tests.support.mentions import numbers


def test_coverage_names_what_happened_and_what_never_did() -> None:
    seen, unseen = describe_coverage({"requests": 120, "crashes": 1, "restarts": 0, "internal": 7})
    assert numbers(seen) == [120, 1]
    assert ("restarts" in unseen, "crashes" in unseen) == (True, False)
