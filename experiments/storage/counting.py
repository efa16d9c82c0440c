"""Says which rows of a table of runs count. This is the only rule for that.

Each *attempt* at a run has one row, which is never changed. `runner.judge` says why a run gets
another attempt. Which of them counts follows from the rows alone, in any order. It does not depend
on their `verdict`: a run to be retried counts until a better one exists, and an accepted one may be
replaced. Two columns order the attempts at a question:

- `round`. An attempt begins a later round, and so replaces the earlier ones. Only the retry of a
  disturbed attempt joins that attempt's round, to compete with it (`ResultsWriter.numbered`).
- `badness` decides within a round. It is the disturbance, and never a throughput or a latency.

The rules are:

1. An unsafe attempt always counts.
2. Each run *keeps* one attempt: a finished one before a failed one, then one of the latest round,
   then the least bad, and then the earliest. Only kept attempts count.
3. If a question was measured with several settings, only the latest that gave a valid run count.
   A failure counts while its settings are the latest, so it is reported but replaces no answer.
   A suite that returns to earlier settings copies one of their rows into a new round.
4. A search counts with its best trial, until its peak has a run. Failed trials always count.
5. A valid run of fixed length replaces its twin that could end early. A simulation counts once,
   even if several questions have led to the same settings and seed.

Readers then mark the runs that count but cannot be compared: see `placements` and `other_hardware`.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from operator import itemgetter

from experiments.schema.peak_roles import TRIAL
from experiments.schema.questions import peak_question_id
from experiments.schema.rows import Run
from experiments.schema.validity import OK, is_unsafe_run, is_valid_run

COLUMNS = (
    "run_id", "question_id", "settings_id", "repeat", "attempt", "round", "badness",
    "outcome", "safety", "peak_role", "throughput_rps", "backend", "seed", "run_length",
)  # fmt: skip
"""All columns that the rules read."""

run_key: Callable[[Run], Hashable] = itemgetter(
    "question_id", "settings_id", "repeat", "run_length"
)
"""Returns what the attempts at one run share."""


def counted_ids(rows: Iterable[Run]) -> set[str]:
    """Return the ids of the rows that count. A row with a `round` of 0 was replaced on import."""
    rows = list(rows)
    by_question = _grouped(kept_attempts(rows), itemgetter("question_id"))
    answers: list[Run] = []
    for question_id, kept in by_question.items():
        if kept[0]["peak_role"] == TRIAL:
            answers += _of_search(kept, has_peak=peak_question_id(question_id) in by_question)
        else:
            answers += _of_latest_settings(kept)
    answers = [row for row in answers if row["round"]]
    return {row["run_id"] for row in (*filter(is_unsafe_run, rows), *_without_twins(answers))}


def kept_attempts(rows: Iterable[Run]) -> list[Run]:
    """Return the kept attempt at each run."""
    return [kept_attempt(attempts) for attempts in _grouped(rows, run_key).values()]


def kept_attempt(attempts: Iterable[Run]) -> Run:
    """Return the attempt that one run keeps."""

    def rank(row: Run) -> tuple[object, ...]:
        result = not is_unsafe_run(row), row["outcome"] != OK
        return *result, -row["round"], row["badness"], row["attempt"], row["run_id"]

    return min(attempts, key=rank)


def latest_settings_id(rows: Iterable[Run]) -> str:
    """Return the `settings_id` of the latest round among some rows of one question, or ""."""
    return max(((row["round"], row["settings_id"]) for row in rows), default=(0, ""))[1]


def _of_latest_settings(kept: list[Run]) -> Iterator[Run]:
    of_valid, of_any = latest_settings_id(filter(is_valid_run, kept)), latest_settings_id(kept)
    for row in kept:
        if row["settings_id"] == (of_valid if is_valid_run(row) else of_any):
            yield row


def _of_search(trials: list[Run], *, has_peak: bool) -> Iterator[Run]:
    yield from (row for row in trials if not is_valid_run(row))
    if not has_peak and (valid := list(filter(is_valid_run, trials))):
        yield max(valid, key=itemgetter("throughput_rps", "round", "run_id"))


def _without_twins(rows: list[Run]) -> Iterator[Run]:
    def twin_key(row: Run) -> Hashable:
        is_determined = row["backend"] == "simulation" and is_valid_run(row)
        return (row["settings_id"], row["seed"]) if is_determined else row["run_id"]

    in_any_length = itemgetter("question_id", "settings_id", "repeat")
    full = {in_any_length(row) for row in rows if _is_full(row) and is_valid_run(row)}
    rows = [row for row in rows if _is_full(row) or in_any_length(row) not in full]
    for twins in _grouped(rows, twin_key).values():
        yield min(twins, key=lambda row: (not _is_full(row), row["run_id"]))


def _is_full(row: Run) -> bool:
    return row["run_length"] == "fixed"


def _grouped[Key: Hashable](rows: Iterable[Run], key: Callable[[Run], Key]) -> dict[Key, list[Run]]:
    groups = defaultdict(list)
    for row in rows:
        groups[key(row)].append(row)
    return groups
