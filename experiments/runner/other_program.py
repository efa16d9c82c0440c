"""The rule of one program per folder: only the code that began a folder adds runs to it.

If another release has finished what a command asks for, its stored result stands. In any other
case, the folder is set aside, and the command measures anew under the usual name.
"""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, Self

import msgspec
from msgspec.structs import replace
from rich.text import Text

from experiments import __version__
from experiments.runner.input_files import input_files
from experiments.schema.peak_roles import TRIAL
from experiments.schema.validity import OK
from experiments.storage import measuring_code, store
from experiments.storage.former_defaults import suite_to_rerun
from experiments.storage.record import Code
from experiments.storage.set_aside import aside_path, set_aside
from experiments.suite import Suite
from experiments.suite.definition import Chosen
from experiments.terminal import Terminal


class OtherProgram(NamedTuple):
    """What a command does about a folder that other code began."""

    folder: Path
    code: Code
    has_answer: bool
    """Whether the stored result stands, so that nothing runs."""
    settings: object = ()
    """What the user has given the command, as `input_files` takes it."""

    @classmethod
    def find(
        cls, folder: Path, is_answered: Callable[[], bool], settings: object = ()
    ) -> Self | None:
        """Return None if this code may add runs to a folder. Raise ResultsError.

        `is_answered` tells whether the folder has finished what the command asks for.
        """
        if (code := store.other_code(folder)) is None:
            return None
        measuring_code.require_unedited()
        is_edited = code.digest and code.release == __version__
        return cls(folder, code, not is_edited and is_answered(), settings)

    def describe(self, console: Terminal) -> None:
        """Say what `resolve` would do. Raise ResultsError if it would refuse."""
        if self.has_answer:
            self.resolve(console)
        else:
            path = aside_path(self.folder, self.code, input_files(self.settings))
            self._announce(console, f"would be moved to {path}")

    def resolve(self, console: Terminal) -> Path | None:
        """Announce the stored result, or set the folder aside and return its new path."""
        if self.has_answer:
            text = (
                f"{self.folder} has this result already, from {self.code.name}. "
                "To measure it again, choose a new folder with --out."
            )
            console.print(Text(text, "yellow"))
            return None
        path = set_aside(self.folder, self.code, input_files(self.settings))
        self._announce(console, f"was moved to {path}")
        return path

    def _announce(self, console: Terminal, fate: str) -> None:
        text = (
            f"{self.folder} holds runs of {self.code.name}, which cannot be mixed with new ones. "
            f"It {fate}."
        )
        console.print(Text(text, "yellow"))


def has_all_answers(folder: Path) -> bool:
    """Return whether a folder's last suite has finished without a failed run."""
    if not (folder / store.RUNS_FILE).is_file() or not store.is_finished(folder):
        return False
    runs = store.asked_runs(folder)
    return bool(((runs["outcome"] == OK) | (runs["peak_role"] == TRIAL)).all())


def has_finished(folder: Path, suite: Suite) -> bool:
    """Return whether a folder's last suite is this one, and has all its answers."""
    with suppress(ValueError):  # Its suite may be damaged.
        as_stored = msgspec.convert(store.read_suite(folder), Suite)
        rate_rps = store.record_of(folder).reference_rate_rps
        if any(
            _asks_the_same(suite, each, rate_rps) for each in (as_stored, suite_to_rerun(folder))
        ):
            return has_all_answers(folder) and _has_current_files(folder, suite)
    return False


def _asks_the_same(suite: Suite, stored: Suite, stored_rate_rps: float) -> bool:
    """Return whether two suites differ at most in their display, and in what a survey chose."""
    if suite.lacks_request_size:
        stored = stored.without("request_bytes")
    suite, stored = (
        replace(each, chosen=each.chosen or Chosen(), repeats=each.repeats_min)
        for each in (suite, stored)
    )
    ignored = ["description", "subject", "measure", "percentile", "survey", "preferred_quota_cores"]
    if suite.reference_rate_rps in (0, stored_rate_rps):
        ignored.append("reference_rate_rps")
    return replace(suite, **{key: getattr(stored, key) for key in ignored}) == stored


def _has_current_files(folder: Path, suite: Suite) -> bool:
    """Return whether the user's files are unchanged, as far as the stored runs can tell."""
    stored = {*store.asked_runs(folder)["own_digests"]}
    return not any(stored) or stored.issuperset(point.own_files for point in suite.points())
