"""The default of each setting, which depends on the presets that a run has."""

from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from typing import Any

import msgspec
from msgspec.structs import asdict

from experiments.suite.run_config import IMPLIED, WINDOWS, RunConfig, implied


@cache
def default_settings(*names: str) -> Mapping[str, Any]:
    """Return the default of each setting, given the names of a profile, a workload and a disk.

    These three settings, `IMPLIED`, are presets: each changes the defaults of several others.
    `names` has their values in that order, and the last ones may be left out. In the result, the
    presets themselves keep their global defaults, so that a chosen preset counts as a change.
    Derived defaults are left out, because they depend on more than the presets.
    """
    chosen: dict[str, Any] = dict(zip(IMPLIED, names, strict=False))
    config = RunConfig()
    with suppress(KeyError, ValueError):  # The name may be from another version.
        settings = asdict(config) | implied(chosen) | {"planned": " ".join(WINDOWS)}
        config = msgspec.convert(settings, RunConfig)
    return asdict(config)


def defaults_with(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the `default_settings` for the presets among a point's given settings."""
    return default_settings(*(str(given.get(key, "none")) for key in IMPLIED))
