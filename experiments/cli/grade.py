"""`paxoscope exercises` and `paxoscope grade`: the exercises of students, and their grades."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

import msgspec
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeRemainingColumn
from rich.table import Table
from rich.text import Text

from experiments.checking.replaying import playground_address, playground_command
from experiments.errors import EXIT_FAILED, InputError
from experiments.results.atomic_files import make_folder, replace_file
from experiments.teaching.exercises.catalogue import EXERCISES, find_exercise
from experiments.teaching.exercises.judge import Verdict
from experiments.teaching.exercises.limited_judge import Limits, judge_files
from experiments.terminal import Terminal


def write_exercises(folder: Path) -> None:
    """Write the files with gaps to a folder, and list them. Existing files stay."""
    make_folder(folder)
    table = Table("file", "exercise", box=None)
    for exercise in EXERCISES:
        path = folder / f"{exercise.name}.py"
        is_new = not path.exists()
        if is_new:
            replace_file(path, exercise.source.encode())
        table.add_row(str(path), exercise.title + ("" if is_new else " (exists, not changed)"))
    Terminal().print(table)


def grade(files: Sequence[Path], limits: Limits, json_file: Path | None, hint: int | None) -> int:
    """Judge files, print a table, and return the exit code. Raises InputError and OSError."""
    for path in files:
        if not path.is_file():
            raise InputError(f"{path}: no such file")
    if json_file is not None:
        make_folder(json_file.parent)
    console = Terminal()
    verdicts = _judge(list(dict.fromkeys(files)), limits, console)
    console.print(_table(verdicts))
    passed = sum(verdict.passed for verdict in verdicts.values())
    console.print(f"{passed} of {len(verdicts)} passed")
    if json_file is not None:
        rows = [{"file": str(path), **msgspec.to_builtins(each)} for path, each in verdicts.items()]
        replace_file(json_file, msgspec.json.format(msgspec.json.encode(rows)) + b"\n")
    if len(verdicts) == 1:
        _help(*next(iter(verdicts.items())), hint, console)
    return 0 if passed == len(verdicts) else EXIT_FAILED


def _judge(files: Sequence[Path], limits: Limits, console: Terminal) -> Mapping[Path, Verdict]:
    """Return the verdict on each file, and show the progress."""
    found: dict[Path, Verdict] = {}
    columns = (BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Progress(*columns, console=console, transient=True) as progress:
        task = progress.add_task("files", total=len(files))
        for path, verdict in judge_files(files, limits):
            found[path] = verdict
            progress.advance(task)
    return {path: found[path] for path in files}


def _table(verdicts: Mapping[Path, Verdict]) -> Table:
    """Return the verdicts. The exercises have a column if not all files are named after theirs."""
    are_named = all(path.stem == verdict.exercise for path, verdict in verdicts.items())
    table = Table("file", *([] if are_named else ["exercise"]), "result", box=None)
    table.add_column("reason", overflow="fold")
    folder = os.path.commonpath([path.resolve().parent for path in verdicts])
    for path, verdict in verdicts.items():
        exercise = [] if are_named else [verdict.exercise or "?"]
        result = Text("passed", "green") if verdict.passed else Text("failed", "red")
        table.add_row(os.path.relpath(path, folder), *exercise, result, verdict.reason)
    return table


def _help(path: Path, verdict: Verdict, hint: int | None, console: Terminal) -> None:
    """Say how to go on with a file: by a hint, and by the play of its failure."""
    exercise = find_exercise("", verdict.exercise)
    if exercise and hint:
        console.print(f"hint {hint}: {exercise.hints[hint - 1]}")
    if verdict.play and path.resolve() == Path(f"{verdict.exercise}.py").resolve():
        link = playground_address(verdict.play)
        command = playground_command(verdict.exercise)
        console.print(f"To watch it, start `{command}` and open {link}", soft_wrap=True)
