import pytest

from dashboards.figures.style.setting_labels import non_default_settings
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig


def point(**base: object) -> dict[str, object]:
    """Return the settings of a point, by name."""
    config = next(Suite(name="x", base=base).points())
    return {key: getattr(config, key) for key in RunConfig.__struct_fields__}


@pytest.mark.parametrize("profile", ["none", "ethernet-100mbit"])
def test_the_limits_of_a_profile_are_not_listed_separately(profile: str) -> None:
    expected = {"window": "3"} if profile == "none" else {"profile": profile, "window": "3"}
    assert non_default_settings(point(profile=profile, window=3)) == expected


def test_an_unknown_profile_is_listed_unchanged() -> None:
    assert non_default_settings({**point(window=3), "profile": "gone"}) == {
        "profile": "gone",
        "window": "3",
    }


def test_overriding_a_derived_default_is_listed() -> None:
    assert "crash_model" in non_default_settings(point(disk="ssd", crash_model="crash_stop"))
