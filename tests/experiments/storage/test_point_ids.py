"""Dashboard addresses contain the ids of points, so these never change."""

import msgspec
import pandas as pd

from experiments.storage.point_ids import point_ids
from experiments.suite.run_config import RunConfig


def test_the_id_of_a_point_stays_the_same_when_settings_are_added() -> None:
    point = pd.DataFrame([{"suite": "s", **msgspec.structs.asdict(RunConfig())}])
    assert point_ids("demo", point) == ["418ceace62cc9dce"]
    newer = point.assign(own_files="version 1 of 2")
    assert point_ids("demo", newer) != ["418ceace62cc9dce"]
