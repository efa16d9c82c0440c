"""Reads and writes profile files.

The setting `profile` is either the name of a built-in profile, or a user's file, such as `paxoscope
calibrate` writes. The file is TOML, with a `name` and the limits.

`expand` replaces the path by the content, as in "mine: egress_mbit_s=10 network_delay_ms=0.1". So
the content is part of the id of a run, and no other machine needs the file.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

import msgspec
import tomli_w

from actors.host_limits.profiles import PROFILES
from actors.notation.text_files import PROFILE, decode
from actors.operating_system import expand_home
from actors.protocols.config import HostLimits
from experiments.suite.synonyms import meant_setting
from experiments.suite.toml_text import read_toml

SUFFIX = ".toml"

LIMITS = tuple(
    key
    for key in HostLimits.__struct_fields__
    if key not in ("profile", "disk", "dilation", "cores_per_host", "soft_quota_cores")
)
"""The settings that a profile can have."""

_ERROR_KEY = "error_percent"


class Profile(NamedTuple):
    """The limits of a host under a name."""

    name: str
    limits: Mapping[str, float]
    error_percent: float | None = None
    """If it is calibrated: the largest error of the model against the measured system."""

    @classmethod
    def of(cls, setting: str) -> Profile:
        """Return the profile that a stored value of `profile` means; KeyError if there is none."""
        name, colon, pairs = setting.partition(":")
        if not colon:
            return cls(name, PROFILES[name])
        values = {}
        for pair in pairs.split():
            key, _, value = pair.partition("=")
            values[key] = value
        return _check_profile(name, values)

    def as_setting(self) -> str:
        """Return the value of the setting `profile`."""
        pairs = (f"{key}={value:.12g}" for key, value in self._values().items())
        return " ".join([f"{self.name}:", *pairs])

    def to_toml(self) -> str:
        """Return the content of its file."""
        return tomli_w.dumps({"name": self.name, **self._values()})

    def _values(self) -> dict[str, float]:
        """Return the error, if there is one, and the limits in the order of `LIMITS`."""
        error = {} if self.error_percent is None else {_ERROR_KEY: self.error_percent}
        return error | {key: self.limits[key] for key in LIMITS if key in self.limits}


def is_own(setting: str) -> bool:
    """Return whether a value of `profile` is a file, or the content of one."""
    return ":" in setting or names_file(setting)


def names_file(setting: str) -> bool:
    """Return whether a value of `profile` is the path of a file."""
    return setting.lower().endswith(SUFFIX)


def expand(setting: str) -> str:
    """Return the value of `profile` for a file, or for the content of one. Raise ValueError."""
    if not names_file(setting):
        return Profile.of(setting).as_setting()
    path = expand_home(setting)
    try:
        values = read_toml(decode(PROFILE.read(path)))
    except OSError as error:
        raise ValueError(f"{error.strerror}; `paxoscope calibrate` writes profiles") from error
    return _check_profile(str(values.pop("name", path.stem)), values).as_setting()


def _check_profile(name: str, values: dict[str, Any]) -> Profile:
    """Return the profile with these limits, which may be written as text. Raise ValueError."""
    for key in values:
        if key not in (*LIMITS, _ERROR_KEY):
            hint = meant_setting(key, LIMITS) or "; `paxoscope list settings` lists the limits"
            raise ValueError(f"{key} is not a host limit{hint}")
    try:
        error_percent = msgspec.convert(values.pop(_ERROR_KEY, None), float | None, strict=False)
        limits = msgspec.convert(values, HostLimits, strict=False)
    except msgspec.ValidationError as invalid:
        # msgspec names a field `$.key`.
        raise ValueError(str(invalid).replace("`$.", "`")) from invalid
    # In the value of the setting, a colon ends the name.
    name = " ".join(name.replace(":", " ").split()) or "own"
    return Profile(name, {key: getattr(limits, key) for key in values}, error_percent)
