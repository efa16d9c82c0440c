"""A link to the page of runs restores its state."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dashboards.app.pages.runs_state import METRICS, RunsState

names = st.lists(st.text(min_size=1), max_size=3, unique=True).map(tuple)
STATES = st.builds(
    RunsState,
    folders=names,
    figure=st.sampled_from(["", "throughput"]),
    y=st.sampled_from(list(METRICS)),
    filters=st.sampled_from(["", '{"case": {"type": "equals", "filter": "a & b"}}']),
    ticked=names,
    where=names,
    rows=st.sampled_from(["", "replicas"]),
    x_scale=st.sampled_from(["", "log", "linear"]),
)


@pytest.mark.system
@given(STATES)
def test_a_link_restores_the_state(state: RunsState) -> None:
    assert RunsState.from_query(state.to_query()) == state


@pytest.mark.parametrize(
    "query", ["?x_axis=none&columns=nothing&percentile=1", "?" + "&".join("a=1" * 2000)]
)
def test_invalid_values_are_replaced_by_defaults(query: str) -> None:
    assert RunsState.from_query(query) == RunsState()


@pytest.mark.parametrize("filters", ["[1", "[]", "3"])
def test_invalid_filters_are_ignored(filters: str) -> None:
    assert RunsState(filters=filters).filter_model == {}
