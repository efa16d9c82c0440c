"""Computed answers, with which the tests of advice begin."""

from typing import Any

from msgspec.structs import replace

from experiments.extras.advice.answer import Advice, with_what_ifs
from experiments.extras.advice.design import Design
from experiments.extras.advice.question import Question

FIVE = {"replicas": 5, "link_mbit_s": "1 Gbit/s", "request_bytes": "2 kB"}


def computed(settings: dict[str, Any] | None = None, **given: Any) -> Advice:
    """Return the answer before any simulation, by default for five hosts."""
    return Advice.computed(Question.of(FIVE | given, settings or {}))


def named(advice: Advice, name: str) -> Design:
    """Return the design with this name."""
    (design,) = (design for design in advice.designs if design.name == name)
    return design


def with_p99(advice: Advice, p99_ms: dict[str, float]) -> Advice:
    """Return an answer in which some designs have shown these latencies under the load."""

    def simulated(design: Design) -> Design:
        states = [replace(state, p99_ms=p99_ms[design.name]) for state in design.under_load]
        return replace(design, under_load=states)

    designs = [simulated(design) if design.name in p99_ms else design for design in advice.designs]
    return with_what_ifs(replace(advice, designs=designs))
