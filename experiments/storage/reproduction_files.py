"""What a reproduction stores beside the folders of its suites, and which of their runs count.

A *reproduction* is the folder that `paxoscope reproduce` makes. It has a result folder for each
suite of experiments, and a *scorecard* with the verdict on each claim that these experiments test.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal, NotRequired, TypedDict

import msgspec
import pandas as pd

from actors.notation.text_files import SIDE_FILE
from experiments.storage import store
from experiments.storage.atomic_files import replace_file
from experiments.storage.claim_evidence import Evidence
from experiments.storage.importer.scores import why_outdated
from experiments.storage.side_files import read_json
from experiments.storage.table_files import ResultsError

SCORECARD = "scorecard.json"
COMMANDS = "commands.txt"
OPTIONS_FILE = store.REPRODUCTION_MARK
MESSAGES = "messages"

Verdict = Literal[
    "reproduced", "trend", "not reproduced",
    "undecided", "fitted", "assumed", "not testable", "not measured",
]  # fmt: skip
"""The verdict on a claim.

Undecided (inconclusive): the runs give only a bound or an interval, which allows either answer.
Fitted and assumed: the model was made to have this result, so it is no evidence. Not testable: the
real hosts of a measurement lack something that the claim needs.
"""

VERDICT_COLOURS: Mapping[Verdict, str] = {
    "reproduced": "green",
    "trend": "yellow",
    "not reproduced": "red",
    "undecided": "gray",
    "fitted": "gray",
    "assumed": "gray",
    "not testable": "gray",
    "not measured": "gray",
}
"""The colour of each verdict in the terminal, in reports and in the dashboard."""


class Score(TypedDict):
    """A row of the scorecard. Up to release 0.3.0, rows have no caveat and no evidence."""

    id: str
    claim: str
    paper: str
    """What was claimed or expected."""
    ours: str
    verdict: Verdict
    reason: str
    caveat: NotRequired[str]
    """What the verdict rests on. It is shown wherever the verdict is."""
    evidence: NotRequired[Evidence | None]
    outdated: NotRequired[str]
    """Why the verdict needs a rerun, if it does. `read_scores` adds it."""


def known_options(folder: Path) -> Mapping[str, object]:
    """Return the options with which a reproduction was made, or {} if they are not known."""
    try:
        return read_json(folder / OPTIONS_FILE, dict[str, object])
    except ResultsError:
        return {}


def read_scores(folder: Path) -> list[Score]:
    """Return the rows of the scorecard of a reproduction. Raises ResultsError."""
    path = folder / SCORECARD
    try:
        scores = msgspec.json.decode(SIDE_FILE.read(path), type=list[Score])
    except OSError as error:
        raise ResultsError(f"{path}: cannot be read: {error.strerror}") from error
    except (ValueError, RecursionError) as error:
        raise ResultsError(f"{path}: not a scorecard: {error}") from error
    for score in scores:
        if reason := why_outdated(score):
            score["outdated"] = reason
    return scores


def write_scores(folder: Path, scores: Sequence[Score]) -> None:
    """Replace the scorecard of a reproduction. Raises OSError."""
    text = msgspec.json.format(msgspec.json.encode(scores), indent=1)
    replace_file(folder / SCORECARD, text + b"\n")


def runs_of_suite(folder: Path) -> pd.DataFrame:
    """Return the runs of one suite of a reproduction, as it was run last. Raises ResultsError."""
    return store.asked_runs(folder)
