"""What students write stays text in a spreadsheet."""

import csv
import io

import pytest

from experiments.extras.teaching.exercises.grade_sheet import as_csv
from experiments.extras.teaching.exercises.judge import Verdict
from experiments.extras.teaching.exercises.submitted_files import SubmittedFile


@pytest.mark.parametrize(
    ("written", "cell"),
    [
        *((text, f"'{text}") for text in ("=1+1", "+1", "-1", "@A1", " =1", "007", "1e5", "3-4")),
        *((text, text) for text in ('Öz, "Cem"', "Anna-Lena", "4711", "")),
        ("\t=1", "'=1"),
        ("a;=1", "a;'=1"),
        ("a\r\n=1", "a =1"),
    ],
)
def test_a_cell_is_neither_a_formula_nor_converted(written: str, cell: str) -> None:
    content = as_csv({SubmittedFile(written, student=written): Verdict(reason=written)})
    (row,) = csv.DictReader(io.StringIO(content.decode("utf-8-sig")))
    assert [row["student"], row["reason"], row["file"]] == [cell] * 3
    assert (row["points"], row["result"]) == ("0", "failed")
