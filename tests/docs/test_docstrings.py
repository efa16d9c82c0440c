"""The docstrings of the public API describe every parameter, and their examples work."""

import doctest
import inspect
import re
from pathlib import Path

import pytest

import paxoscope
import paxoscope.protocol
import paxoscope.system
from docs.generator import docstrings, source

DOCSTRINGS = {
    name: source.find(module.__name__, name).doc
    for module in (paxoscope, paxoscope.protocol, paxoscope.system)
    for name in module.__all__
} | {"Results.table": inspect.getdoc(paxoscope.Results.table) or ""}

FUNCTIONS = {
    name: getattr(module, name)
    for module in (paxoscope, paxoscope.protocol, paxoscope.system)
    for name in module.__all__
    if inspect.isfunction(getattr(module, name)) and name != "main"  # It has no parameters.
}


def run_example(name: str) -> None:
    """Run the example in the docstring of a public name, and compare what it prints."""
    names = {"paxoscope": paxoscope, "__name__": "example"}
    example = doctest.DocTestParser().get_doctest(DOCSTRINGS[name], names, name, None, None)
    report: list[str] = []
    outcome = doctest.DocTestRunner(verbose=False).run(example, out=report.append)
    assert outcome.failed == 0, "".join(report)


@pytest.mark.parametrize("name", FUNCTIONS)
def test_a_public_function_describes_each_parameter_and_has_an_example(name: str) -> None:
    arguments = DOCSTRINGS[name].partition("Args:\n")[2].partition("\n\n")[0]
    described = re.findall(r"^    \**(\w+): ", arguments, re.MULTILINE)
    assert described == list(inspect.signature(FUNCTIONS[name]).parameters)
    assert ">>>" in DOCSTRINGS[name]


def test_every_public_name_has_a_docstring() -> None:
    assert [name for name, docstring in DOCSTRINGS.items() if not docstring] == []


@pytest.mark.system
def test_the_examples_print_what_they_show(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    run_example("run")  # Other examples read its results.
    for name in DOCSTRINGS:
        if name != "run":
            run_example(name)


def test_the_reference_shows_parameters_as_a_table_and_an_example_as_code() -> None:
    docstring = (
        "Add.\n\n"
        "Args:\n    a: The first\n        term: any.\n    b: The second.\n\n"
        "Example:\n    >>> add(1, 2)  # doctest: +SKIP\n    3"
    )
    description, parameters, example = docstrings.blocks(docstring)
    assert description == "Add."
    assert parameters.splitlines()[2:] == [
        "| `a` | The first term: any. |",
        "| `b` | The second. |",
    ]
    assert example == "```pycon\n>>> add(1, 2)\n3\n```"
