"""The recommended design meets the need in a longer run with another seed. No lesser one does.

The longer runs share only the settings of a design, and the hosts that are down, with the advice.
Their clients and their times are their own. A design that needs building may be passed over if it
wins by no more than the model's error.
"""

import math
from functools import cache
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.runtime.metrics import end_of_bin_s
from experiments.extras.advice.advise import advise
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.computing import tuned_config
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.model_error import latency_speedup_min
from experiments.extras.advice.question import Question
from experiments.extras.advice.recommendation import cheap_designs, with_needed_guarantees
from experiments.runner.run_rows import with_bottleneck
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import Settings

REQUESTS = 8000
KEYS = 100
"""Each run loads its store first. With the usual 10,000 keys, that takes most of the time."""
CLEARLY = 1.25
"""A design clearly meets a need if it has this margin in both load and latency."""


def p99_ms(question: Question, design: Design, state: UnderLoad, load_rps: float) -> float:
    """Return the 99th percentile of a long run; inf if it does not keep up."""
    config = replace(
        tuned_config(question, design, state.settings),
        seed=70,
        arrival_rate_rps=load_rps,
        clients=2000,
        kv_keys=KEYS,
        warmup_s=3.0,
        duration_s=end_of_bin_s(REQUESTS / load_rps),
    )
    return _simulated_p99_ms(config)


@cache  # Each design is compared with the same rivals.
def _simulated_p99_ms(config: RunConfig) -> float:
    run = with_bottleneck(config, simulate(config))
    assert (run["outcome"], run["safety"]) == ("ok", "ok")
    return math.inf if run["overloaded"] else run["latency_ms_p99"]


def meets_need(question: Question, design: Design, margin: float = 1) -> bool:
    load_rps = margin * question.load_rps
    return all(load_rps < state.computed_rps for state in design.under_load) and all(
        margin * p99_ms(question, design, state, load_rps) <= question.p99_ms
        for state in design.under_load
    )


def gains_little_over_a_setting(advice: Advice, design: Design) -> bool:
    """Return whether a setting serves the load with a latency that is not clearly higher."""
    question, load_rps = advice.question, advice.question.load_rps

    def worst_ms(each: Design) -> float:
        return max(p99_ms(question, each, state, load_rps) for state in each.under_load)

    similar_ms = CLEARLY * latency_speedup_min(question) * worst_ms(design)
    return any(worst_ms(rival) <= similar_ms for rival in cheap_designs(question, advice.designs))


def wrong_recommendation(need: Settings, folder: Path) -> str | None:
    question = Question.of(need, {"kv_keys": KEYS} if "workload" in need else {})
    advice = advise(question, folder)
    assert advice, advice.notes
    lesser = with_needed_guarantees(question, advice.designs)
    if chosen := advice.recommended:
        if not meets_need(question, chosen):
            return f"{chosen.name} misses the need"
        lesser = lesser[: lesser.index(chosen)]
    for design in lesser:
        if meets_need(question, design, CLEARLY) and not (
            design.needs_building and gains_little_over_a_setting(advice, design)
        ):
            return f"{design.name} would suffice"
    return None


@pytest.mark.long
@pytest.mark.timeout(1800)  # It takes minutes of CPU, which other tests share.
@scored_on("questions", misses=0, of=3)
def test_the_recommended_design_is_the_smallest_change_that_meets_the_need(
    corpus: Corpus, tmp_path_factory: pytest.TempPathFactory
) -> None:
    corpus.score(lambda need: wrong_recommendation(need, tmp_path_factory.mktemp("advice")))
