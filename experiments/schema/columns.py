"""Describes the columns of the tables in a result folder, for the documentation.

The measured columns are described in `measures.MEASURES`, and all others in columns.toml.
"""

import tomllib
from pathlib import Path

import msgspec

from experiments.schema.measures import MEASURES

_TABLES = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))

CAUSES = [(f"`{key.replace(', ', '`, `')}`", *row) for key, row in _TABLES.pop("causes").items()]
"""The values of `limited_by` as Markdown, each with its meaning, its fix and its condition."""


class Column(msgspec.Struct, array_like=True):
    """What a column means, and which actors have it; by default all."""

    unit: str
    meaning: str
    actors: str = ""


class Table(msgspec.Struct):
    """What a table holds. Columns that share a description share a key, separated by spaces."""

    about: str
    columns: dict[str, Column] = {}


def described_tables() -> dict[str, Table]:
    """Return all tables by name. The settings, which are columns of `runs`, are left out."""
    tables = msgspec.convert(_TABLES, dict[str, Table])
    measures = {
        key: Column(measure.unit, f"{measure.name}: {measure.meaning}")
        for key, measure in MEASURES.items()
    }
    tables["runs"].columns = measures | tables["runs"].columns
    conditions = (f"\n- {names}: {condition}" for names, _, _, condition in CAUSES)
    tables["runs"].columns["limited_by"].meaning += "\n" + "".join(conditions)
    return tables
