"""The default of each setting, which depends on the presets that a run has."""

from collections.abc import Mapping
from functools import cache
from typing import Any

import msgspec

from experiments.suite.definition import Suite
from experiments.suite.revisions import MEASURED_SINCE
from experiments.suite.run_config import IMPLIED, NAMES, RunConfig, implied


@cache
def default_settings(*names: str) -> Mapping[str, Any]:
    """Return the default of each setting, given the names of a profile, a workload and a disk.

    These three settings, `IMPLIED`, are presets: each changes the defaults of several others.
    `names` has their values in that order, and the last ones may be left out. In the result, the
    presets themselves keep their global defaults, so that a chosen preset counts as a change.
    Derived defaults are left out, because they depend on more than the presets.
    """
    chosen: dict[str, Any] = dict(zip(IMPLIED, names, strict=False))
    try:
        # An older revision derives no defaults, but it would execute on all cores.
        threads = implied(chosen).get("execution_threads", RunConfig().execution_threads)
        base = chosen | {"execution_threads": threads}
        config = next(Suite(name="defaults", base=base, revision=MEASURED_SINCE - 1).points())
    except (KeyError, ValueError):  # The name is from another version.
        config = RunConfig()
    global_defaults = {name: getattr(RunConfig(), name) for name in NAMES}
    return msgspec.structs.asdict(config) | global_defaults
