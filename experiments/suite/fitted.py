"""Changes the settings that a user left open, and remembers what the point was as asked.

A run's `fitted` lists each such setting with the value that it replaced, as in `window=2`. So a row
has the values that ran, and readers can still tell which rows the user asked to be alike.
"""

from collections.abc import Collection, Mapping
from functools import cache

from msgspec.structs import replace

from experiments.suite.run_config import RunConfig, Value

_DEFAULTS = RunConfig()


def fit(config: RunConfig, changes: Mapping[str, Value]) -> RunConfig:
    """Return a point with some settings changed, which `unfitted` can undo."""
    changed = replace(config, **changes)
    asked = {key: getattr(config, key) for key in changes} | dict(asked_values(config.fitted))
    pairs = (f"{key}={asked[key]}" for key in sorted(asked) if asked[key] != getattr(changed, key))
    return replace(changed, fitted=" ".join(pairs))


def unfitted(config: RunConfig, keys: Collection[str] | None = None) -> RunConfig:
    """Return a point with the asked values of some settings, by default of all."""
    asked = asked_values(config.fitted).items()
    changes = {key: value for key, value in asked if keys is None or key in keys}
    return fit(config, changes) if changes else config


@cache
def asked_values(fitted: str) -> Mapping[str, Value]:
    """Return the values in a `fitted` text, without any that this release cannot read."""
    values: dict[str, Value] = {}
    for key, _, text in (pair.partition("=") for pair in fitted.split()):
        try:
            values[key] = type(getattr(_DEFAULTS, key))(text)
        except AttributeError, ValueError, TypeError:
            continue
    return values
