import pytest

from dashboards.style.setting_labels import label, non_default_settings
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


@pytest.mark.parametrize(
    ("key", "value", "words"),
    [
        ("replicas", 3, "3 hosts"),
        ("arrival_rate_rps", 0.0, "closed loop"),
        ("arrival_rate_rps", 20_000.0, "20.0 k requests/s offered"),
        ("request_bytes", 20, "request size = 20 bytes"),
        ("duration_s", 3.0, "duration_s = 3"),
        ("protocol", "spaxos", "S-Paxos"),
        ("case", "", "none"),
        ("service", "<b>", "service = &lt;b&gt;"),
    ],
)
def test_a_setting_has_a_readable_label(key: str, value: object, words: str) -> None:
    assert label(key, value) == words


def test_the_size_in_a_key_value_store_is_that_of_a_record() -> None:
    assert "record" in label("request_bytes", 1000, ["kv"])
    assert "record" not in label("request_bytes", 1000, ["kv", "null"])
