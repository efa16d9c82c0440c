"""Summarises the results of an experiment: one main sentence, its reason, and some facts.

`find` chooses the runs that count, compares their protocols, and lets `questions.answer` write the
findings. It then adds the conditions of the measurement, and reports outages and invalid runs.
"""

import math
from pathlib import Path

import pandas as pd

from dashboards.findings.last_suite import accepted_p99_ms, is_of_last_suite
from dashboards.findings.measured_conditions import conditions_of
from dashboards.findings.questions import answer
from dashboards.findings.study import Findings, Study
from dashboards.findings.words import name_of, with_names
from dashboards.plots.designs import designs
from dashboards.plots.tuning import within_bound
from dashboards.style import theme
from dashboards.style.phrases import checked_replies
from experiments.advice.answer import stored_advice
from experiments.analysis.wording import sentences
from experiments.results.comparison.variation import matching
from experiments.results.estimates.points import POINT, is_valid, varying
from experiments.results.metrics.health import trouble
from experiments.results.rows import Run, points_in, runs_in
from experiments.results.storage.tables import OK
from experiments.results.word_lists import listed


def find(runs: pd.DataFrame, points: pd.DataFrame, folder: Path | None = None) -> Findings:
    """Return the findings of one suite. `points` are `points.aggregate_repeats(runs)`.

    `folder` is the result folder, if known. It may also hold runs of earlier versions of the suite.
    These are left out, unless the remaining runs compare nothing. Latencies by region are read from
    the folder, if possible.
    """
    findings = _findings_of_advice(points, folder)
    if findings is None and folder:
        findings = _findings_of_last_suite(runs, points, folder)
    if findings is None:
        findings = _summarise(runs, points, folder)
    return findings


def _findings_of_advice(points: pd.DataFrame, folder: Path | None) -> Findings | None:
    """Return the answer that `paxoscope advise` has stored in a folder, if there is one."""
    advice = stored_advice(folder)
    if advice is None:
        return None
    plot = designs if designs.suits(points) else None
    details = " ".join([*advice.reasons, advice.model_errors]).strip()
    return Findings(advice.sentence, details, plot=plot, conditions=f"On {advice.hosts}.")


def _findings_of_last_suite(
    runs: pd.DataFrame, points: pd.DataFrame, folder: Path
) -> Findings | None:
    """Return the findings of only the settings that were run last, or None if all runs count."""
    # A suite with a latency bound usually comes from `paxoscope tune`, all of whose runs count.
    if len(runs) == 0 or accepted_p99_ms(folder) != math.inf:
        return None
    last_runs = runs[is_of_last_suite(runs, folder)]
    if not 0 < len(last_runs) < len(runs):
        return None
    findings = _summarise(last_runs, matching(points, last_runs), folder)
    if not findings.comparison:
        return None
    earlier_count = len(runs) - len(last_runs)
    noun, verb = ("run", "is") if earlier_count == 1 else ("runs", "are")
    ignored = f" {earlier_count} {noun} with earlier settings {verb} not compared."
    return findings._replace(runs=last_runs, conditions=findings.conditions + ignored)


def _summarise(runs: pd.DataFrame, points: pd.DataFrame, folder: Path | None) -> Findings:
    """Return the findings of exactly these runs."""
    # The column `outage` says why the service was down in a run. It is empty if the service worked.
    if points.empty or (runs.loc[is_valid(runs), "outage"] != "").all():
        return _explain_failure(runs)
    p99_ms_max = accepted_p99_ms(folder)
    points = within_bound(points, p99_ms_max)
    if points.empty:
        return Findings(f"No settings have a 99th percentile of at most {p99_ms_max:g} ms.")
    study = Study.of(runs, points, folder)
    findings = answer(study)
    conditions = findings.conditions or conditions_of(findings.points or points_in(points))
    return findings._replace(
        reason=sentences(_outages_sentence(points), findings.reason, _lost_points_sentence(runs)),
        conditions=sentences(
            conditions, _invalid_runs_sentence(runs), _linearizability_sentence(runs)
        ),
        comparison=findings.comparison or next(iter(study.comparisons), None),
    )


def _outages_sentence(points: pd.DataFrame) -> str:
    """Return which points were down in a run; "" if none. Of many, only the first is named."""
    down = [point for point in with_names(points) if point["outage"]]
    statements = [f"{name_of(point)} was down in a run: {point['outage']}." for point in down]
    if len(down) > 2:
        return f"{statements[0]} So were runs of {len(down) - 1} more points."
    return " ".join(statements)


def _explain_failure(runs: pd.DataFrame) -> Findings:
    """Say what went wrong if the service worked in no run. An unsafe run is named first."""
    no_valid_run = "No run is valid, so there is nothing to compare."
    if runs.empty:
        return Findings(no_valid_run)
    run = max(runs_in(runs), key=_severity)
    name = theme.protocol_name(run["protocol"])
    why_down = trouble(run)
    all_failed = f"The service worked in none of the {len(runs)} runs." if len(runs) > 1 else ""
    if run["outcome"] == OK and run["safety"] != OK:
        # The column `safety` reads "not linearizable: VIOLATION. PROOF".
        violation, _, proof = run["safety"].removeprefix("not linearizable: ").partition(". ")
        outage = f"{why_down[0].upper()}{why_down[1:]}." if why_down else ""
        reason = sentences(outage, proof)
        return Findings(f"{name} was unsafe: {violation}.", reason, conditions=all_failed)
    if why_down:
        return Findings(f"{name} was down: {why_down}.", conditions=all_failed)
    return Findings(no_valid_run, f"{name}: {run['outcome']}.")


def _severity(run: Run) -> tuple[bool, bool]:
    """Return a key by which unsafe runs are the highest, and then those that were down."""
    return run["safety"] not in ("", OK), bool(run["outage"])


def _invalid_runs_sentence(runs: pd.DataFrame) -> str:
    """Return how many runs are left out, if any. After faults, these may be the worst ones."""
    invalid = int((~is_valid(runs)).sum())
    return f"Invalid runs do not count: {invalid} of {len(runs)}." if invalid else ""


def _lost_points_sentence(runs: pd.DataFrame) -> str:
    """Return which protocols have points without a valid run, about which nothing is claimed."""
    valid = is_valid(runs)
    if valid.all():
        return ""
    has_valid_run = valid.groupby([runs[key] for key in varying(runs, POINT)]).transform("any")
    names = listed(map(theme.protocol_name, sorted(set(runs.loc[~has_valid_run, "protocol"]))))
    return f"This leaves out the points of {names} that have no valid run." if names else ""


def _linearizability_sentence(runs: pd.DataFrame) -> str:
    """Return how many replies were checked for linearizability, if any."""
    valid = runs[is_valid(runs)]
    # `linearizability_checked` is the share of a run's `completed` requests that was checked.
    checked = (valid["linearizability_checked"] * valid["completed"]).sum()
    share = checked / valid["completed"].sum() if checked > 0 else 0
    return f"The linearizability check covered {checked_replies(share)}." if share else ""
