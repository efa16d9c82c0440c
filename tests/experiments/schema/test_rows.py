"""The types of a run and of a point name exactly the columns that the tables have."""

from pathlib import Path
from typing import get_type_hints

import pandas as pd

from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.schema.measures import MEASURES
from experiments.schema.rows import Point, Run
from experiments.storage.environment import describe
from tests.properties.drawn import stored


def test_the_types_have_the_columns_of_the_tables(tmp_path: Path) -> None:
    _, results = stored(tmp_path, {"clients": 3, "warmup_s": 0.1, "duration_s": 0.1})
    runs = results.runs
    assert set(get_type_hints(Run)) == set(runs.columns) | set(describe())
    intervals = {measure + end for measure in MEASURES for end in ENDS if end}
    assert Point.__required_keys__ == set(aggregate_repeats(runs).columns) - intervals
    for column, kind in get_type_hints(Run).items():
        if column in runs:
            assert (kind is str) != pd.api.types.is_numeric_dtype(runs[column]), column
