"""Gives each attempt at a run its verdict. `RULES` has every flaw that gets a run repeated.

A backend only reports what happened. The first rule that finds something decides, and the verdict
is stored on the attempt's row. A rule reads conditions and warnings, and never whether a number is
welcome. `storage.counting` then says which attempts count.

A plan also judges the stored attempts, because a cluster may have grown or a table been damaged
since. It hands out each run that is not `Accepted` or `Unsafe`, but no failed or disturbed one
twice in a command. A flawless run is repeated only if a later suite needs other settings or another
length for its question. In each case, the new row's `retry_reason` says why.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import ClassVar, NamedTuple

from actors.notation.formatting import format_value
from actors.protocols.config import DILATION_MAX
from experiments.metrics.bottlenecks.detection import LOST_QUOTA_SHARE_MAX
from experiments.runner.events import Incident
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_unsafe_run
from experiments.storage.placements import MISPLACED
from experiments.suite import RunSpec
from experiments.suite.run_config import Value

TIME_SHARE_MAX = 0.5
"""The time for repeating disturbed runs, and for their waits, as a share of the planned time."""

WAIT_S_MAX = 5.0
"""How long to wait for a quieter machine. A longer wait would cost as much as another attempt."""


@dataclass(frozen=True)
class Accepted:
    """The attempt answers its question."""

    name: ClassVar = "accepted"
    reason: ClassVar = ""


@dataclass(frozen=True)
class Retry:
    """Another attempt should do better. Until one has, a finished attempt still counts."""

    name: ClassVar = "retry"
    reason: str
    changes: Mapping[str, Value] = field(default_factory=dict)
    """The settings in which the next attempt differs."""
    competes: bool = False
    """Whether the less bad of both attempts counts. Otherwise the next one replaces this one."""
    granted_by: Rule | None = None
    """The rule whose budget pays for an immediate retry. Without one, the plan schedules it."""

    def __str__(self) -> str:
        changes = " ".join(f"{key}={format_value(value)}" for key, value in self.changes.items())
        return f"{self.reason}; repeating it" + (f" with {changes}" if changes else "")


@dataclass(frozen=True)
class Failed:
    """The attempt has no measurements. Only the next command tries again."""

    name: ClassVar = "failed"
    reason: str


@dataclass(frozen=True)
class Unsafe:
    """The attempt violated safety. That proves a bug, so nothing repeats or replaces it."""

    name: ClassVar = "unsafe"
    reason: str


Verdict = Accepted | Retry | Failed | Unsafe


class Attempt(NamedTuple):
    """One execution of a run, and what is known about it besides its row."""

    run: RunSpec
    """Its settings. Their `tuned`, `planned` and `fitted` name those that Paxoscope chose."""
    row: Run
    incident: Incident | None = None
    """What the backend has reported. Only an attempt that has just ended has one."""
    correction: Callable[[RunSpec, Run], Retry | None] = lambda *_: None
    """The `Plan.correction` of its plan, which knows the settings that may change."""
    damaged_table: Path | None = None
    is_misplaced: bool = False


class Rule(NamedTuple):
    """One reason not to accept an attempt."""

    finds: Callable[[Attempt], Verdict | None]
    retries_max: int = 0
    """How many immediate retries a command gives a run for this reason."""


def judge(attempt: Attempt, budget: Budget | None = None) -> Verdict:
    """Return the verdict on an attempt. Without a budget, no retry is immediate."""
    for rule in RULES:
        verdict = rule.finds(attempt)
        if isinstance(verdict, Retry) and rule.retries_max:
            if budget and budget.allows(rule, attempt, verdict):
                return replace(verdict, granted_by=rule)
            if not verdict.competes:  # Only a disturbed attempt awaits the next command.
                continue
        if verdict:
            return verdict
    return Accepted()


def _violated_safety(attempt: Attempt) -> Unsafe | None:
    return Unsafe(attempt.row["safety"]) if is_unsafe_run(attempt.row) else None


def _lost_its_nodes(attempt: Attempt) -> Retry | None:
    """Retry after an accident of the cluster. The run itself may be the cause, hence the limit."""
    is_lost = attempt.incident in (Incident.LOST_NODE, Incident.LOST_CPUS, Incident.RAY_DIED)
    return Retry(str(attempt.incident)) if is_lost else None


def _met_a_slow_machine(attempt: Attempt) -> Retry | None:
    """Retry after a stall, and more slowly if the machine cannot keep up with modelled hosts."""
    if attempt.incident is Incident.STALL and not _is_in_duet(attempt):
        return Retry(attempt.row["outcome"])
    return _more_slowly(attempt) if attempt.incident is Incident.LATE else None


def _failed(attempt: Attempt) -> Failed | None:
    return Failed(attempt.row["outcome"]) if attempt.row["outcome"] != OK else None


def _missed_its_peak(attempt: Attempt) -> Retry | None:
    return _more_slowly(attempt) if attempt.incident is Incident.MISSED_PEAK else None


def _lost_a_table(attempt: Attempt) -> Retry | None:
    if path := attempt.damaged_table:
        return Retry(f"{path.parent.name}/{path.name} is damaged or missing")
    return None


def _is_misplaced(attempt: Attempt) -> Retry | None:
    return Retry(MISPLACED) if attempt.is_misplaced else None


def _was_disturbed(attempt: Attempt) -> Retry | None:
    """Retry if other programs disturbed the run or its duet partner; see `metrics.disturbance`."""
    row = attempt.row
    if not row["badness"] > 1:
        return None
    reason = f"other programs used {row['background_cpu_share']:.0%} of the CPU"
    if not row["disturbance"] > 1:
        reason = "other programs disturbed its duet partner"
    elif row["lost_quota_share"] > LOST_QUOTA_SHARE_MAX:
        reason += f", and a host lost {row['lost_quota_share']:.0%} of its quota"
    return Retry(reason, competes=True)


def _needs_other_settings(attempt: Attempt) -> Retry | None:
    """Retry if a setting that Paxoscope chose has spoilt the run.

    Either a warning names the setting (`defaults.corrections`, at most twice per question), or a
    trial beat the computed capacity by a burst of replies (`search.trials`, at most twice per
    search). The plan repeats all repeats of the question with the new settings.
    """
    return attempt.correction(attempt.run, attempt.row)


def _more_slowly(attempt: Attempt) -> Retry | None:
    dilation = 2 * attempt.run.config.dilation
    if dilation > DILATION_MAX or _is_in_duet(attempt):
        return None
    return Retry(str(attempt.incident), {"dilation": dilation})


def _is_in_duet(attempt: Attempt) -> bool:
    """Return whether a run has a partner, with which it must keep its time and its dilation."""
    return attempt.run.config.pairing == "duet"


DISTURBED = Rule(_was_disturbed, retries_max=2)
RULES = (
    Rule(_violated_safety),
    Rule(_lost_its_nodes, retries_max=3),
    Rule(_met_a_slow_machine, retries_max=5),
    Rule(_failed),
    Rule(_missed_its_peak, retries_max=1),
    Rule(_lost_a_table),
    Rule(_is_misplaced),
    DISTURBED,
    Rule(_needs_other_settings),
)


class Budget:
    """The immediate retries that a command has left: a count per run and rule, and a time.

    Only retries that compete use up the time, because their runs already have a result.
    `wait_for_quiet` takes the share of the CPU that other programs may use, and the longest wait.
    It returns how long it has waited. Without it, no disturbed run is repeated.
    """

    def __init__(self, wait_for_quiet: Callable[[float, float], float] | None = None) -> None:
        self._wait_for_quiet = wait_for_quiet
        self._retries: Counter[tuple[str, Rule | None]] = Counter()
        self._left_s = 0.0

    def add_plan(self, planned_s: float) -> None:
        """Add the allowance for a plan whose live runs are expected to take this long."""
        self._left_s += TIME_SHARE_MAX * planned_s

    def allows(self, rule: Rule, attempt: Attempt, retry: Retry) -> bool:
        """Return whether a run may be retried at once."""
        has_time = self._wait_for_quiet is not None and attempt.row["wall_s"] <= self._left_s
        is_left = self._retries[attempt.run.run_id, rule] < rule.retries_max
        return is_left and (has_time or not retry.competes)

    def spend(self, attempt: Attempt, retry: Retry) -> None:
        """Count a retry."""
        self._retries[attempt.run.run_id, retry.granted_by] += 1

    def wait_and_reserve(self, disturbed: Run) -> None:
        """Reserve the time to repeat an attempt, and wait until it would tolerate the machine."""
        assert self._wait_for_quiet is not None
        self._left_s -= disturbed["wall_s"]
        share_max = disturbed["background_cpu_share"] / disturbed["disturbance"]
        self._left_s -= self._wait_for_quiet(share_max, min(WAIT_S_MAX, self._left_s))
