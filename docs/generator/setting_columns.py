"""Writes the settings as a `TypedDict`, because mypy cannot derive one from `RunConfig`."""

from pathlib import Path

from msgspec.structs import asdict

from experiments.suite.run_config import RunConfig

PATH = Path(__file__).parents[2] / "experiments" / "schema" / "setting_columns.py"

_HEAD = '''"""`make reference` writes this file from `RunConfig`. Declare settings there."""

from typing import TypedDict


class SettingColumns(TypedDict):
    """The settings that a run and a point have: all but the seed."""

'''


def source() -> str:
    """Return the text of the module."""
    defaults = asdict(RunConfig())
    del defaults["seed"]
    fields = [f"    {key}: {type(value).__name__}\n" for key, value in defaults.items()]
    return _HEAD + "".join(fields)
