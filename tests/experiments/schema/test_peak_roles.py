"""Searches of different releases count as asked for the same."""

import pandas as pd

from experiments.schema.peak_roles import as_asked


def test_a_fair_search_was_asked_for_the_same_as_one_of_release_1_0() -> None:
    runs = pd.DataFrame(
        {
            "tuned": ["clients", "clients cores_per_host lagging_replicas"],
            "planned": "",
            "clients": [250, 4000],
            "cores_per_host": [0, 1],
            "lagging_replicas": ["leave_behind", "wait"],
        }
    )
    assert len(as_asked(runs).drop_duplicates()) == 1
