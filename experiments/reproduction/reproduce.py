"""Runs the evaluation of a paper on modelled hosts, and judges its claims.

Each suite has its own folder of results. Repeat the command to run only what is missing.
"""

from collections.abc import Sequence
from pathlib import Path

from msgspec.structs import replace

from experiments.extras.checking import message_counts
from experiments.reproduction.claims import CLAIMS, scorecard
from experiments.reproduction.folder import (
    Reproduction,
    lock_options,
    name_of,
    run_and_judge,
    stored_result,
)
from experiments.reproduction.selection import wanted_figures
from experiments.storage import reproduction_files as files
from experiments.suite import Suite, evaluations, load_suite
from experiments.suite.overrides import from_texts
from experiments.terminal import Terminal


def reproduce(
    evaluation: str,
    figure_ids: Sequence[str],
    claim_ids: Sequence[str],
    *,
    out: Path | None,
    quick: bool,
    backend: str | None,
    address: str | None,
    precision: float | None,
    console: Terminal,
) -> Reproduction:
    """Run the suites of the given figures and claims, or of an evaluation, and judge the claims.

    With a precision of 5% or more, a run ends as soon as it is steady. A precision never adds
    repeats, and a point has a single run if it is deterministic or if no claim is judged by it.
    """
    wanted = wanted_figures(evaluation, figure_ids, claim_ids, quick=quick)
    options: dict[str, object] = {"quick": quick, "backend": backend}
    if evaluation != evaluations.DEFAULT:
        options["evaluation"] = evaluation
    if precision:
        options["precision"] = precision
    name = name_of(evaluation, quick=quick, precision=precision)
    folder = out or Path("results") / name
    of_kind = {"evaluation": None, "precision": None} | options
    if stored := stored_result(folder, of_kind, evaluations.suites_of(wanted), console):
        return stored
    lock_options(folder, options)
    ended = run_and_judge(
        name,
        folder,
        console,
        address=address,
        suites=_load_suites(quick=quick, backend=backend, precision=precision),
        wanted=evaluations.suites_of(wanted),
        judge=scorecard,
    )
    if "messages" in wanted:
        message_counts.write(folder / files.MESSAGES)
    return ended


def _load_suites(*, quick: bool, backend: str | None, precision: float | None) -> dict[str, Suite]:
    """Return all suites on modelled hosts with these options, by name."""
    suites = {}
    for name, quick_overrides in evaluations.SUITES.items():
        overrides = dict(from_texts(quick_overrides if quick else ()))
        if backend:
            overrides["backend"] = backend
        if precision:
            overrides["precision"] = precision
        suite = load_suite(name, overrides)
        if precision:
            suite = _with_few_repeats(suite)
        suites[name] = suite
    return suites


def _with_few_repeats(suite: Suite) -> Suite:
    """Return the suite with its repeats fixed: as declared if a claim needs it, otherwise one."""
    is_judged = any(suite.name in claim.suites for claim in CLAIMS)
    repeats = suite.repeats_min if is_judged else 1
    return replace(suite, repeats=repeats, repeats_max=repeats)
