import msgspec
import pytest

from actors.host_limits.profiles import NONE, PROFILES
from actors.protocols.config import Config


@pytest.mark.parametrize("name", PROFILES)
def test_the_settings_of_a_profile_are_valid(name: str) -> None:
    config = msgspec.convert({"profile": name, **PROFILES[name]}, Config)
    assert config.is_modelled == (name != NONE)


def test_the_ethernet_profile_limits_only_the_network() -> None:
    assert not any(key.startswith("cpu") for key in PROFILES["ethernet-100mbit"])
