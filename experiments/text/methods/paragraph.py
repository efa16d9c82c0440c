"""Describes how results were measured, as the methods paragraph of a paper.

The paragraph is the sentences of `_subjects`. A subject is a function that takes the valid runs and
yields plain sentences about them, or none if it does not apply. It cites by `references.cite`.
Each `about_*` module lists the settings that it covers in `DESCRIBED`. All other changed settings
appear by name, so none is lost.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import pandas as pd

from actors.notation.formatting import counted_values, format_values, listed
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep_context import SweepContext
from experiments.schema.points import is_planned
from experiments.schema.rows import are_external
from experiments.schema.run_annotations import IMPLIED_OPTIONS, annotations_in
from experiments.schema.validity import is_valid
from experiments.schema.variants import has_groups
from experiments.schema.wide_tables import with_plain_texts
from experiments.storage.presentations import protocol_name
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import WINDOWS
from experiments.text.chosen_text import chosen_sentences
from experiments.text.methods import (
    about_hosts,
    about_measurement,
    about_systems,
    about_workload,
    references,
)
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.message_sizes import with_message_sizes
from experiments.text.methods.references import Language, cite

_KEY_SETTINGS = ("window", "batch_bytes_max")
"""Settings that readers need even if they have their default."""

_GROUP_LEADERS = {
    "balanced": "a group's leadership returned to its first host once that host was up again",
    "sticky": "a group's leadership stayed with the elected host",
}
"""A clause for each value of the setting `group_leaders`."""

_HASH_DIGITS, _SHOWN_HASH_DIGITS = 40, 12
"""The length of a Git commit hash, and how much of it a paper gives."""

_DESCRIBED = {
    *("protocol", "replicas", "case", "own_files", *_KEY_SETTINGS),
    *(*about_workload.DESCRIBED, *about_hosts.DESCRIBED, *about_measurement.DESCRIBED),
}


def methods_paragraph(
    runs: pd.DataFrame, context: SweepContext, language: Language, folder: Path | None = None
) -> str:
    """Return a paragraph about some runs, of which at least one is valid.

    If their result `folder` is given, the paragraph includes the sizes of requests and replies.
    """
    return references.write(_paragraph(runs, context, folder), language)


def cited(runs: pd.DataFrame, context: SweepContext) -> list[str]:
    """Return the keys of the references that `methods_paragraph` cites."""
    return references.cited_in(_paragraph(runs, context, None))


def _paragraph(runs: pd.DataFrame, context: SweepContext, folder: Path | None) -> str:
    valid = with_plain_texts(runs[is_valid(runs)].reset_index(drop=True))
    valid = with_message_sizes(valid, folder)
    # No reader's operating point changes how the runs were made.
    subjects = _subjects(replace(context, chosen_point=None))
    sentences = [sentence for subject in subjects for sentence in subject(valid)]
    return " ".join([*sentences, *about_measurement.exclusions(runs)])


def _systems(runs: pd.DataFrame) -> Iterator[str]:
    """Name what was measured: Paxoscope's own protocols, and external systems such as etcd."""
    names = sorted(runs.loc[~are_external(runs), "protocol"].unique())
    paxoscope = _paxoscope_version(runs)
    replicas = counted_values(runs["replicas"], "replica")
    external_systems = about_systems.versions(runs)
    if names:
        protocols = listed(f"{protocol_name(name)}{cite(name)}" for name in names)
        yield f"We measured {protocols} with {replicas}, as implemented in {paxoscope}."
    if external_systems and names:
        yield f"The same clients drove the real {external_systems}."
    elif external_systems:
        yield (
            f"We measured the real {external_systems} with {replicas}, "
            f"driven by the clients of {paxoscope}."
        )


def _paxoscope_version(runs: pd.DataFrame) -> str:
    """Return the name Paxoscope with its versions, its citation and the commits that ran."""
    # A suffix after the hash marks uncommitted changes, so it stays.
    commits = [
        f"{commit[:_SHOWN_HASH_DIGITS]}{commit[_HASH_DIGITS:]}"
        for commit in runs["commit"].unique()
        if commit
    ]
    source = f" (commit {listed(commits)})" if commits else ""
    return f"Paxoscope {format_values(runs['paxoscope_version'])}{cite('paxoscope')}{source}"


def _groups(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how the keys were sharded over several logs, and who led these after a fault."""
    if has_groups(runs):
        yield (
            "With groups, independent logs shared the hosts and split the keys by hash, and their "
            "leaders were spread over the hosts."
        )
        with_faults = runs[(runs["groups"] != 1) & (runs["faults"] != "")]
        yield from for_each(with_faults, ["group_leaders"], _group_leaders_clause)


def _group_leaders_clause(runs: pd.DataFrame) -> str:
    return _GROUP_LEADERS[runs["group_leaders"].iloc[0]]


def _implied_elections(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the elections that a protocol had built in, since no setting names them."""
    in_turn = runs[annotations_in(runs, IMPLIED_OPTIONS).str.contains("elections=")]
    if len(in_turn):
        names = protocol_names(in_turn)
        yield f"In {names}, replicas became candidates in turn rather than after random timeouts."


def _other_settings(runs: pd.DataFrame) -> Iterator[str]:
    """List the `_KEY_SETTINGS`, and every changed setting that no other subject describes."""
    runs = runs.assign(seed=runs["seed"] - runs["repeat"])  # Each repeat takes the next seed.
    # Settings from a named profile or workload count as changed: readers cannot know the values.
    changed = {key for key, default in default_settings().items() if (runs[key] != default).any()}
    planned = [key for key in WINDOWS if is_planned(runs, key).any()]
    key_settings = [key for key in _KEY_SETTINGS if key in changed or not are_external(runs).all()]
    keys = [*key_settings, *sorted(changed - _DESCRIBED)]
    if not keys:
        return
    settings = listed(f"{key} = {format_values(runs[key])}" for key in keys)
    yield f"We used {settings}, and defaults for all other settings."
    if planned:
        yield f"Paxoscope chose {listed(planned)} automatically for each point."


def _defaults(runs: pd.DataFrame, suite: LastSuite) -> Iterator[str]:
    """Say which of the open settings Paxoscope has chosen."""
    return chosen_sentences(suite.chosen, runs["fitted"].unique())


def _subjects(context: SweepContext) -> Sequence[Callable[[pd.DataFrame], Iterator[str]]]:
    """Return the subjects of the paragraph, in order."""
    return (
        _systems,
        _groups,
        about_workload.load,
        about_workload.independence,
        about_workload.service,
        about_workload.operations,
        about_workload.traced_operations,
        about_workload.keys,
        about_workload.sizes,
        about_workload.reads,
        about_hosts.backends,
        about_systems.hosts,
        lambda _: about_systems.surveyed_links(context.suite),
        about_systems.clients,
        about_hosts.regions,
        about_hosts.network,
        about_hosts.cpu,
        about_hosts.storage,
        about_hosts.unequal_hosts,
        about_hosts.faults,
        about_hosts.timeouts,
        _implied_elections,
        _other_settings,
        partial(_defaults, suite=context.suite),
        about_measurement.peaks,
        partial(about_measurement.rates, context=context),
        about_measurement.durations,
        about_measurement.steady_state,
        about_measurement.intervals,
        about_measurement.stopping_rule,
        about_measurement.checks,
    )
