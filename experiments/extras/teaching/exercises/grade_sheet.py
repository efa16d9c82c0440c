"""Writes the grades of a class as CSV, for a spreadsheet.

Students control their file names and error messages. Cells are escaped, so that a spreadsheet
neither runs that text as a formula nor converts it to a number or a date.
"""

import csv
import io
import re
from collections.abc import Mapping

from experiments.extras.teaching.exercises.judge import Verdict
from experiments.extras.teaching.exercises.submitted_files import SubmittedFile
from experiments.terminal import visible

COLUMNS = ("student", "id", "exercise", "points", "result", "reason", "file")

_FORMULA_START = re.compile(r"(^|;)(?=[\s\"]*[=+\-@])")
"""Where a formula may begin. In many locales, spreadsheets begin a new cell after a semicolon."""
_LOOKS_LIKE_NUMBER = re.compile(r"(?![1-9]\d{0,10}$)[\d.][\d\s.,:/%eE+-]*")
"""What a spreadsheet would change into another number or a date, such as 007, 1e5 and 3-4.

Integers of up to 11 digits without a leading zero stay as they are, so they do not match.
"""


def as_csv(verdicts: Mapping[SubmittedFile, Verdict]) -> bytes:
    """Return a row for each submission. The byte-order mark makes Excel read it as UTF-8."""
    text = io.StringIO()
    writer = csv.writer(text, quoting=csv.QUOTE_NONNUMERIC)
    writer.writerow(COLUMNS)
    for submitted, verdict in verdicts.items():
        writer.writerow(
            [
                _escape_cell(submitted.student),
                _escape_cell(submitted.student_id),
                _escape_cell(verdict.exercise),
                int(verdict.passed),
                "passed" if verdict.passed else "failed",
                _escape_cell(verdict.reason),
                _escape_cell(submitted.path),
            ]
        )
    return text.getvalue().encode("utf-8-sig")


def _escape_cell(cell: str) -> str:
    """Return a cell as one line that a spreadsheet shows as text."""
    line = visible(cell).replace("\n", " ")
    # An apostrophe makes a spreadsheet take what follows as text.
    if _LOOKS_LIKE_NUMBER.fullmatch(line):
        return f"'{line}"
    return _FORMULA_START.sub(r"\1'", line)
