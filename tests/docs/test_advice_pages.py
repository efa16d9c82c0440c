"""The tutorial and the reference of `paxoscope advise` match what it prints."""

import re

import pytest
from msgspec.structs import replace

from experiments.extras.advice.answer import Advice, of_designs_alone
from experiments.extras.advice.design import COSTS
from experiments.extras.advice.question import Question
from tests.docs.pages import blocks, read, rows, section


def answer_of_tutorial(crashes: int) -> Advice:
    given = {"replicas": 5, "regions": "aws-2021", "load_rps": 2000, "p99_ms": 300}
    return of_designs_alone(Question.of(given | {"crashes": crashes}, {}))


@pytest.mark.system
def test_the_tutorial_quotes_the_rows_the_recommendation_and_the_errors() -> None:
    advice = answer_of_tutorial(crashes=0)
    sentence, table, errors = blocks(section(read("guides/advise.md"), "Choose a design"), "text")
    assert sentence.partition(":")[0] == advice.sentence.partition(":")[0]
    title, *lines = table.splitlines()
    headings, *cells = (re.split(" {2,}", line) for line in lines)
    assert (title, headings) == advice.tables()[-1][:2]
    assert [row[0] for row in cells] == [design.name for design in advice.designs]
    assert errors.splitlines()[0] in advice.model_errors


@pytest.mark.system
def test_the_reference_explains_every_column() -> None:
    advice = answer_of_tutorial(crashes=1)
    advice.designs[0] = replace(advice.designs[0], **dict.fromkeys(COSTS, 1.0))
    printed = {heading for table in advice.tables() for heading in table.headings}
    documented = rows(section(read("reference/advice.md"), "Columns"))
    explained = {heading for row in documented for heading in row[0].split("; ")}
    assert printed == {"design", "verdict", *explained}
