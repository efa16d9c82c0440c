"""The chain of docs/guides/extend.md survives faults, and mistakes in it are found."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from typer.testing import CliRunner

from actors.checker.scenarios import Case, run_case
from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS
from experiments.cli.app import app
from experiments.extras.checking import message_counts
from experiments.extras.checking.seeds import scenario_of
from tests.docs.pages import example, read, rows, section

PAGE = read("guides/extend.md")
EXAMPLE = example("Make a protocol survive crashes")
FILE = Path("chain.py")


@pytest.fixture(autouse=True)
def _own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Work in a folder that contains only the example."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(PROTOCOLS, "_imported", {})
    FILE.write_text(EXAMPLE)
    with importing_users_code():
        yield
    sys.modules.pop(FILE.stem, None)


@pytest.mark.long
def test_the_chain_passes_the_check() -> None:
    options = ["--protocol", FILE.stem, "--seeds", "1..40"]
    assert "no failure" in CliRunner().invoke(app, ["check", *options]).output


@pytest.mark.parametrize("replicas", [3, 5, 9])
def test_a_request_takes_as_many_messages_as_the_formula_says(replicas: int) -> None:
    row = message_counts.count(FILE.stem, "leader", replicas)
    assert row.messages == row.formula == replicas + 2


SENT_FIRST = "self.out.send(first, Pass(proposal, successors))"
SENT_ON = "self.out.send(following, Pass(message.proposal, successors))"

MISTAKES = [
    ("messages=(Pass,)", "messages=()"),
    ("def pass_on", "def passed_on"),
    (SENT_FIRST, "pass"),
    (SENT_ON, SENT_ON.replace("successors)", "message.successors)")),
    ("= message.successors\n", "= self.others\n"),
]
"""What to replace, and by what, for each row of the page's table."""


@pytest.mark.parametrize(
    ("mistake", "problem"),
    [*zip(MISTAKES, [row[1] for row in rows(section(PAGE, "Make mistakes"))], strict=True)],
)
def test_the_first_case_of_the_check_finds_a_mistake(
    mistake: tuple[str, str], problem: str
) -> None:
    assert mistake[0] in EXAMPLE
    FILE.write_text(EXAMPLE.replace(*mistake))
    first, *_ = run_case(Case(1, FILE.stem, 3, scenario_of(1, "all"))).problems
    assert problem.replace("\\", "") in first


def test_a_proposal_that_is_not_passed_on_changes_the_number_of_messages() -> None:
    FILE.write_text(EXAMPLE.replace(SENT_ON, "pass"))
    row = message_counts.count(FILE.stem, "leader", 5)
    assert row.messages != row.formula
