"""The ids of points. Dashboard addresses contain them, so they are a public interface.

An id depends on neither the machine nor the release. Settings have been added since the id was
defined, so a later setting counts only if it differs from the value that it had before it existed.
"""

from collections.abc import Mapping
from hashlib import blake2b
from typing import Any

import pandas as pd

from experiments.schema.points import POINT
from experiments.schema.wide_tables import values_of
from experiments.storage.importer.revisions import LATER_SETTINGS, former_values

_KEYS = [*POINT, "run_length", "planned", "fitted"]


def point_ids(folder_name: str, table: pd.DataFrame) -> list[str]:
    """Return the id of the point of each row in a folder's table of runs or points."""
    points = (dict(zip(_KEYS, row, strict=True)) for row in values_of(table, _KEYS).tolist())
    return [_point_id(folder_name, point) for point in points]


def _point_id(folder_name: str, point: Mapping[str, Any]) -> str:
    former = former_values(point)
    original = tuple(value for key, value in point.items() if key not in LATER_SETTINGS)
    later = [(key, point[key]) for key in LATER_SETTINGS if point[key] != former[key]]
    identity = repr((folder_name, original, *later))
    return blake2b(identity.encode(), digest_size=8).hexdigest()
