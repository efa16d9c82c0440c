"""Writes grades as CSV for a spreadsheet, in which what students have written stays text."""

import csv
import io
import re
from collections.abc import Mapping

from experiments.teaching.exercises.hand_ins import HandIn
from experiments.teaching.exercises.judge import Verdict
from experiments.terminal import visible

COLUMNS = ("student", "id", "exercise", "points", "result", "reason", "file")

_FORMULA = re.compile(r"(^|;)(?=[\s\"]*[=+\-@])")
"""Where a formula may begin. Spreadsheets of many countries begin a new cell after a semicolon."""
_CONVERTED = re.compile(r"(?![1-9]\d{0,10}$)[\d.][\d\s.,:/%eE+-]*")
"""What a spreadsheet would change into another number or a date, such as 007, 1e5 and 3-4."""


def as_csv(verdicts: Mapping[HandIn, Verdict]) -> bytes:
    """Return a row for each hand-in. The byte-order mark makes Excel read it as UTF-8."""
    text = io.StringIO()
    writer = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    writer.writerow(COLUMNS)
    for hand_in, verdict in verdicts.items():
        who = map(_as_text, (hand_in.student, hand_in.student_id, verdict.exercise))
        result = "passed" if verdict.passed else "failed"
        why = map(_as_text, (result, verdict.reason, hand_in.path))
        writer.writerow([*who, int(verdict.passed), *why])
    return text.getvalue().encode("utf-8-sig")


def _as_text(cell: str) -> str:
    line = visible(cell).replace("\n", " ")
    # An apostrophe makes a spreadsheet take what follows as text.
    if _CONVERTED.fullmatch(line):
        return f"'{line}"
    return _FORMULA.sub(r"\1'", line)
