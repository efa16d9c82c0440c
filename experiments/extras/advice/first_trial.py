"""The settings with which a design's peak search begins, before any simulation."""

from functools import lru_cache

from experiments.extras.advice.question import Question, Settings
from experiments.runner.planning import open_loop
from experiments.runner.search.peak_settings import PeakSettings
from experiments.suite.run_config import RunConfig


def searched_case(question: Question, design_settings: Settings) -> Settings:
    """Return the settings of a design, with pipelining chosen for the needed load.

    The search cannot choose that, since it sees only full batches.
    """
    config = question.config(design_settings)
    at_peak = first_trial(question, design_settings) if question.load_rps else config
    planned = open_loop.pipelining(config, at_peak, question.load_rps or 0.0)
    return design_settings | unless_given(question, planned)


def unless_given(question: Question, planned: Settings) -> Settings:
    """Return the planned settings that the user has not given."""
    return {key: value for key, value in planned.items() if key not in question.settings}


def first_trial(question: Question, case: Settings) -> RunConfig:
    """Return the settings of the first trial, given the settings that `case` fixes."""
    return _first_trial(question.config(case), frozenset({*question.base_settings, *case}))


@lru_cache(maxsize=256)  # Every estimate of a search's CPU time needs its first trial again.
def _first_trial(config: RunConfig, fixed_keys: frozenset[str]) -> RunConfig:
    trial = PeakSettings(config, fixed_keys).next_trial([])
    assert trial is not None
    return trial
