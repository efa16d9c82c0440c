"""`paxoscope exercises` and `paxoscope grade`: write exercises for students, and grade solutions.

An exercise is a small protocol with gaps to fill. A *submission* is one student file. Other modules
collect and judge the submissions. This module prints and saves the verdicts.
"""

import os
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import msgspec
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeRemainingColumn
from rich.table import Table
from rich.text import Text

from actors.notation.spelling import did_you_mean
from experiments.cli import options
from experiments.errors import EXIT_FAILED, ArgumentError, InputError
from experiments.extras.checking.case_options import playground_address, playground_command
from experiments.extras.teaching.exercises.catalogue import EXERCISES, Exercise, find_exercise
from experiments.extras.teaching.exercises.grade_sheet import as_csv
from experiments.extras.teaching.exercises.judge import Verdict, failure
from experiments.extras.teaching.exercises.judge_process import Limits
from experiments.extras.teaching.exercises.limited_judge import SANDBOX_TRIAL, judge_files
from experiments.extras.teaching.exercises.sandbox import (
    NoSandbox,
    Python,
    sandboxed_python,
    unconfined_python,
)
from experiments.extras.teaching.exercises.submitted_files import (
    SubmittedFile,
    collect,
    is_collection,
)
from experiments.storage.atomic_files import make_folder, replace_file
from experiments.terminal import Terminal


def write_exercises(folder: Path) -> None:
    """Write the files with gaps to a folder, and list them. Existing files stay."""
    make_folder(folder)
    table = Table("file", "exercise", box=None)
    for exercise in EXERCISES:
        path = folder / f"{exercise.name}.py"
        if path.exists():
            table.add_row(str(path), f"{exercise.title} (exists, not changed)")
        else:
            replace_file(path, exercise.source.encode())
            table.add_row(str(path), exercise.title)
    Terminal().print(table)


def grade(
    files: Sequence[Path],
    limits: Limits,
    json_file: Path | None,
    hint: int | None,
    *,
    exercise: str | None = None,
    csv_file: Path | None = None,
    no_sandbox: bool = False,
) -> int:
    """Judge files, folders and zip files, print a table, and return the exit code.

    Raises InputError and OSError.
    """
    if json_file and csv_file and json_file.resolve() == csv_file.resolve():
        raise ArgumentError("csv", csv_file, "must differ from the --json file")
    chosen_exercise = None if exercise is None else _look_up_exercise(exercise)
    submitted_files, skipped = collect(files, chosen_exercise)
    runs_code = not all(submitted.problem for submitted in submitted_files)
    console = Terminal()
    with _choose_python(files, wants_sandbox=runs_code and not no_sandbox) as python:
        for path in filter(None, (json_file, csv_file)):
            make_folder(path.parent)
        verdicts = _judge_all(submitted_files, limits, python, chosen_exercise, console)
    paths = [*(submitted.path for submitted in submitted_files), *skipped]
    common_folder = os.path.commonpath([os.path.dirname(os.path.abspath(path)) for path in paths])
    for skipped_path in skipped:
        console.print(f"not graded: {os.path.relpath(skipped_path, common_folder)}", soft_wrap=True)
    console.print(_verdicts_table(verdicts, common_folder))
    passed = sum(verdict.passed for verdict in verdicts.values())
    skipped_note = f"; {len(skipped)} not graded, listed above the table" if skipped else ""
    console.print(f"{passed} of {len(verdicts)} passed{skipped_note}")
    if json_file is not None:
        replace_file(json_file, _as_json(verdicts))
    if csv_file is not None:
        replace_file(csv_file, as_csv(verdicts))
    if len(verdicts) == 1:
        submitted, verdict = next(iter(verdicts.items()))
        _show_help(submitted, verdict, hint, console)
    elif hint:
        options.note(f"--hint is ignored, because it needs one file, and there are {len(verdicts)}")
    return 0 if passed == len(verdicts) else EXIT_FAILED


def _look_up_exercise(text: str) -> Exercise:
    """Return an exercise by its name, its file or its number. Raises ArgumentError."""
    for number, exercise in enumerate(EXERCISES, 1):
        if text in (exercise.name, f"{exercise.name}.py", str(number)):
            return exercise
    names = [exercise.name for exercise in EXERCISES]
    expected = f"must be 1 to {len(names)}, or one of {', '.join(names)}"
    raise ArgumentError("exercise", text, expected + did_you_mean(text, names))


@contextmanager
def _choose_python(paths: Sequence[Path], *, wants_sandbox: bool) -> Iterator[Python]:
    """Yield the Python that runs the submissions in `paths`.

    If no sandbox works, only files that the user has named run. Raise InputError for other paths.
    """
    with ExitStack() as stack:
        python = unconfined_python()
        try:
            if wants_sandbox:
                python = stack.enter_context(sandboxed_python(SANDBOX_TRIAL))
        except NoSandbox as reason:
            if collection := next(filter(is_collection, paths), None):
                raise InputError(
                    f"{collection}: no sandbox works here ({reason}); set up bubblewrap on Linux, "
                    "or add --no-sandbox to give students' code your files and network"
                ) from reason
            options.note(
                f"no sandbox works here ({reason}), so the code has your files and network"
            )
        yield python


def _judge_all(
    submitted_files: Sequence[SubmittedFile],
    limits: Limits,
    python: Python,
    exercise: Exercise | None,
    console: Terminal,
) -> Mapping[SubmittedFile, Verdict]:
    """Return the verdict on each submission, and show the progress."""
    verdicts: dict[SubmittedFile, Verdict] = {}
    runnable = []
    for submitted in submitted_files:
        if submitted.problem:  # It fails without being run.
            verdicts[submitted] = failure(exercise or submitted.exercise, submitted.problem)
        else:
            runnable.append(submitted)
    columns = (BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Progress(*columns, console=console, transient=True) as progress:
        task = progress.add_task("files", total=len(runnable))
        for submitted, verdict in judge_files(runnable, limits, python, exercise):
            verdicts[submitted] = verdict
            progress.advance(task)
    return {
        submitted: verdicts[submitted] for submitted in submitted_files
    }  # In the order of `submitted_files`.


def _verdicts_table(verdicts: Mapping[SubmittedFile, Verdict], folder: str) -> Table:
    """Return a table of the verdicts. Files are named relative to `folder`."""
    has_students = any(submitted.student for submitted in verdicts)
    file_names_tell_exercises = all(
        submitted.stem == verdict.exercise for submitted, verdict in verdicts.items()
    )
    shows_exercises = has_students or not file_names_tell_exercises
    table = Table(box=None)
    table.add_column("student" if has_students else "file", overflow="fold")
    if shows_exercises:
        table.add_column("exercise", no_wrap=True)
    table.add_column("result", no_wrap=True)
    table.add_column("reason", overflow="fold")
    attempts = Counter(
        (submitted.student, submitted.student_id, verdict.exercise)
        for submitted, verdict in verdicts.items()
    )
    for submitted, verdict in verdicts.items():
        has_several_attempts = (
            attempts[submitted.student, submitted.student_id, verdict.exercise] > 1
        )
        cells = [_submission_label(submitted, folder, with_path=has_several_attempts)]
        if shows_exercises:
            cells.append(verdict.exercise or "?")
        result = Text("passed", "green") if verdict.passed else Text("failed", "red")
        table.add_row(*cells, result, verdict.reason)
    return table


def _submission_label(submitted: SubmittedFile, folder: str, *, with_path: bool) -> str:
    """Return a submission's student, and its path if requested or if no student is known."""
    student = submitted.student
    if submitted.student_id:
        student += f" ({submitted.student_id})"
    if student and not with_path:
        return student
    return f"{student}\n{os.path.relpath(submitted.path, folder)}".lstrip()


def _as_json(verdicts: Mapping[SubmittedFile, Verdict]) -> bytes:
    rows = [
        {"file": submitted.path, "student": submitted.student, "id": submitted.student_id}
        | msgspec.to_builtins(verdict)
        for submitted, verdict in verdicts.items()
    ]
    return msgspec.json.format(msgspec.json.encode(rows)) + b"\n"


def _show_help(
    submitted: SubmittedFile, verdict: Verdict, hint: int | None, console: Terminal
) -> None:
    """Print the hint that was asked for, and a link that shows the failure in the playground."""
    exercise = find_exercise("", verdict.exercise)
    if exercise and hint:
        console.print(f"hint {hint}: {exercise.hints[hint - 1]}")
    elif hint:
        options.note("--hint is ignored, because the file names no exercise. Add --exercise")
    # The playground is a web page that shows a run message by message. It loads a protocol from the
    # current folder, by its name. `verdict.play` has the failing run's parameters for the link.
    can_be_loaded = Path(submitted.path).resolve() == Path(f"{verdict.exercise}.py").resolve()
    if verdict.play and can_be_loaded:
        moment = {} if verdict.moment_ms is None else {"t": f"{verdict.moment_ms:.3f}"}
        link = playground_address(verdict.play | moment)
        command = playground_command(verdict.exercise)
        console.print(f"To watch it, start `{command}` and open {link}", soft_wrap=True)
