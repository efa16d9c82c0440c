"""What a reproduction stores beside the folders of its suites."""

import json
from pathlib import Path

from experiments.results.table_files import ResultsError

SCORECARD = "scorecard.json"
COMMANDS = "commands.txt"
OPTIONS_FILE = "kind.json"
MESSAGES = "messages"

VERDICT_COLOURS = {
    "reproduced": "green",
    "trend": "yellow",
    "not reproduced": "red",
    "fitted": "gray",
    "not measured": "gray",
}
"""The verdicts on claims, each with its colour in the terminal, in reports and in the dashboard."""

_SCORE = ("id", "claim", "paper", "ours", "verdict", "reason")


def read_scores(folder: Path) -> list[dict[str, str]]:
    """Return the rows of the scorecard of a reproduction as strings. Raises ResultsError."""
    path = folder / SCORECARD
    try:
        scores = [{key: str(row[key]) for key in _SCORE} for row in json.loads(path.read_bytes())]
    except OSError as error:
        raise ResultsError(f"{path}: cannot be read: {error.strerror}") from error
    except (TypeError, ValueError, KeyError) as error:
        raise ResultsError(f"{path}: not a scorecard: {error}") from error
    for verdict in {score["verdict"] for score in scores} - {*VERDICT_COLOURS}:
        raise ResultsError(f"{path}: not a scorecard: no such verdict: {verdict}")
    return scores
