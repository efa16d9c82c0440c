"""Computes what can be known of each design without a simulation.

The windows and batches are the peak search's starting values. The peak is the capacity of the hosts
with these settings.
"""

from collections.abc import Mapping

from actors.notation.formatting import listed
from actors.protocols.registry import PROTOCOLS
from experiments.analysis.estimates.guarantees import Guarantees
from experiments.extras.advice.candidates import Candidate, candidates
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.first_trial import first_trial, searched_case
from experiments.extras.advice.question import Question, Settings, conflict_of
from experiments.extras.advice.spending import cpu_share, spending
from experiments.model.capacity import capacity
from experiments.schema.variants import Variant
from experiments.suite.run_config import RunConfig, Trait, Value, settings_with

TUNING = settings_with(Trait.TUNING)
"""The settings that are chosen for the peak, and that all other runs of a design keep."""

_ONLY_FOR_PEAKS = settings_with(Trait.OPEN_LOOP)
"""Open-loop runs choose these settings, even if the user has given them."""


def computed_designs(question: Question) -> tuple[list[Design], list[str]]:
    """Return the designs that are possible, and why each other one is left out."""
    designs = []
    notes = []
    for candidate in candidates(question):
        if conflict := conflict_of(question.config(candidate.changes | candidate.layout.settings)):
            notes.append(f"Left out {candidate.name}: {conflict}.")
        else:
            designs.append(_computed_design(question, candidate))
    if for_peaks := [key for key in _ONLY_FOR_PEAKS if key in question.settings]:
        notes.append(f"Only the peak runs use your {listed(for_peaks)}.")
    return designs, notes


def tuning_of(config: RunConfig) -> Settings:
    """Return the values of `TUNING` in the settings of a run."""
    return {key: getattr(config, key) for key in TUNING}


def tuned_config(
    question: Question, design: Design, changes: Mapping[str, Value] | None = None
) -> RunConfig:
    """Return the settings of a design with its windows and batches, and with further changes."""
    return question.config({**design.settings, **design.tuning, **(changes or {})})


def _computed_design(question: Question, candidate: Candidate) -> Design:
    settings = candidate.changes | candidate.layout.settings
    config = first_trial(question, searched_case(question, settings))
    variant = Variant(config.protocol, config.groups, config.group_replicas)
    guarantees = Guarantees.of(variant, config.replicas)
    peak = capacity(config)

    layouts = [candidate.layout] if question.has_load_or_latency else []
    crashes = guarantees.crashes_tolerated if question.crashes is None else question.crashes
    if layouts and 0 < crashes <= guarantees.crashes_tolerated:
        layouts.append(candidate.after_crashes(crashes))
    under_load = []
    for layout in layouts:
        # A layout after crashes may equal the user's, with a leader in the first region.
        changes: Settings = {"regions": layout.config.regions, **layout.settings}
        with_layout = question.config(settings | tuning_of(config) | changes)
        computed_rps = capacity(with_layout).throughput_rps
        under_load.append(UnderLoad(len(layout.down), changes, computed_rps, layout.slowest_ms))

    return Design(
        name=candidate.name,
        variant=variant.name,
        crashes_tolerated=guarantees.crashes_tolerated,
        total_order=guarantees.total_order,
        computed_rps=peak.throughput_rps,
        computed_limit=peak.bottleneck.name,
        needs_building=candidate.needs_building,
        settings=settings,
        host_regions=candidate.layout.region_names,
        is_steered=candidate.is_steered and question.has_regions,
        tuning=tuning_of(config),
        spending=spending(config, peak.bottleneck.cause),
        cpu_share=cpu_share(config, peak.throughput_rps),
        under_load=under_load,
        relay_groups=PROTOCOLS.find(config.protocol).relays(config),
    )
