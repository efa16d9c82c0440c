"""Fills the folder of a reproduction: runs the suites that it lacks, and keeps its scorecard."""

import json
import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors.notation.text_files import SIDE_FILE
from experiments.errors import InputError
from experiments.reproduction.claims import CLAIMS, Points, points_of
from experiments.reproduction.preliminary import PreliminarySpeedups
from experiments.runner.other_program import OtherProgram, has_all_answers
from experiments.runner.suite_plan import missing_runs
from experiments.runner.suite_run import Command, print_nothing_to_run, this_command
from experiments.schema.validity import is_valid
from experiments.storage import reproduction_files as files
from experiments.storage.atomic_files import link_out, make_folder, replace_file
from experiments.storage.reproduction_files import Score
from experiments.storage.store import RUNS_FILE
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite, evaluations
from experiments.terminal import Terminal


class Reproduction(NamedTuple):
    """An evaluation whose runs have ended."""

    folder: Path
    scores: list[Score]
    """The rows of the scorecard for the claims that were asked for."""
    has_succeeded: bool
    """Whether no run is missing, failed or violated safety."""


def name_of(evaluation: str, *, quick: bool, precision: float | None = None) -> str:
    """Return a name such as "reproduction-family-quick", which is also the default folder."""
    name = "reproduction"
    if evaluation != evaluations.DEFAULT:
        name += f"-{evaluation}"
    if precision:
        name += f"-within-{precision:g}"
    if quick:
        name += "-quick"
    return name


def lock_options(folder: Path, options: Mapping[str, object]) -> None:
    """Reserve a folder for these options, because runs with other options must not be mixed in."""
    if link := link_out(folder, folder):
        raise InputError(f"{link}: points outside {folder}; choose another folder with --out")
    refuse_users_files(folder)
    path = folder / files.OPTIONS_FILE
    content = json.dumps(options).encode()
    try:
        existing = json.loads(SIDE_FILE.read(path) if path.is_file() else content)
    except (ValueError, RecursionError) as error:
        raise InputError(f"{path}: not JSON: {error}") from error
    if existing != json.loads(content):
        reason = (
            f"holds a reproduction of another kind, {existing}; choose another folder with --out"
        )
        raise InputError(f"{folder}: {reason}")
    make_folder(folder)
    replace_file(path, content)


def refuse_users_files(folder: Path) -> None:
    """Raise InputError if a folder is no reproduction yet, but has a file that one would write."""
    if not (folder / files.OPTIONS_FILE).is_file():
        for name in (files.OPTIONS_FILE, files.SCORECARD, files.COMMANDS, files.MESSAGES):
            if os.path.lexists(folder / name):
                reason = f"holds {name}, but no reproduction; choose another folder with --out"
                raise InputError(f"{folder}: {reason}")


def stored_result(
    folder: Path, options: Mapping[str, object], wanted: Sequence[str], console: Terminal
) -> Reproduction | None:
    """Return another release's reproduction with these options, if it has the `wanted` suites.

    If other code began it and anything is missing, set it aside. Raise ResultsError.
    """

    def is_answered() -> bool:
        has_scores = (folder / files.SCORECARD).is_file()
        return has_scores and all(has_all_answers(folder / name) for name in wanted)

    stored = files.known_options(folder)
    if not stored or any(stored.get(key) != value for key, value in options.items()):
        return None  # `lock_options` refuses a reproduction of another kind.
    other = OtherProgram.find(folder, is_answered)
    if other is None or other.resolve(console):
        return None
    is_safe = all(is_valid(files.runs_of_suite(folder / name)).all() for name in wanted)
    return Reproduction(folder, _asked_scores(files.read_scores(folder), wanted), is_safe)


def run_and_judge(
    name: str,
    folder: Path,
    console: Terminal,
    *,
    address: str | None,
    suites: Mapping[str, Suite],
    wanted: Sequence[str],
    judge: Callable[[Points], list[Score]],
    prepare: Callable[[Suite], None] = lambda _: None,
) -> Reproduction:
    """Run the `wanted` suites into a folder, and judge the claims after each.

    Claims also use any other `suites` that earlier commands have finished. A wanted name that is
    not among `suites` is not run. `prepare` is called before each suite.
    """
    by_path = {folder / suite_name: suite for suite_name, suite in suites.items()}
    to_run = {path: suite for path, suite in by_path.items() if path.name in wanted}
    points = {
        path.name: points_of(files.runs_of_suite(path))
        for path, suite in by_path.items()
        if _is_finished(path, suite)
    }
    _note_command(folder)
    has_succeeded = True
    observers = [PreliminarySpeedups(folder, console)]
    with Command(name, folder, console, address=address) as command:
        command.plan(to_run)
        scores = _store(folder, judge(points))
        for path, suite in to_run.items():
            prepare(suite)
            has_succeeded &= command.run(suite, path, observers).has_succeeded
            points[path.name] = points_of(files.runs_of_suite(path))
            scores = _store(folder, judge(points))
    if to_run and not command.has_run:
        print_nothing_to_run(console, name)
    return Reproduction(folder, _asked_scores(scores, wanted), has_succeeded)


def asked_claim_ids(wanted: Sequence[str]) -> set[str]:
    """Return the claims that a command judges if it runs the `wanted` suites."""
    return {claim.claim_id for claim in CLAIMS if set(wanted).issuperset(claim.suites)}


def _asked_scores(scores: Sequence[Score], wanted: Sequence[str]) -> list[Score]:
    asked_ids = asked_claim_ids(wanted)
    return [score for score in scores if score["id"] in asked_ids]


def _is_finished(folder: Path, suite: Suite) -> bool:
    """Return whether a folder has all results of a suite."""
    if (folder / RUNS_FILE).is_file():
        with suppress(InputError):
            return not missing_runs(suite, folder, with_disturbed=False)
    return False


def _store(folder: Path, scores: list[Score]) -> list[Score]:
    """Add scores to the scorecard, and return them.

    This happens after each suite, so that the dashboard shows the verdicts as they come in.
    """
    earlier: list[Score] = []
    with suppress(ResultsError):  # The first reproduction has no scorecard yet.
        earlier = files.read_scores(folder)
    rows = {score["id"]: score for score in [*earlier, *scores]}
    ordered = [rows[claim.claim_id] for claim in CLAIMS if claim.claim_id in rows]
    files.write_scores(folder, ordered)
    return scores


def _note_command(folder: Path) -> None:
    """Record the running command among the commands that produced a folder's results."""
    path = folder / files.COMMANDS
    before = path.read_text("utf-8", "replace").splitlines() if path.is_file() else []
    commands = dict.fromkeys([*before, this_command()])
    replace_file(path, "".join(f"{command}\n" for command in commands).encode())
