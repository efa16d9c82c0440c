"""The commands on the pages work for a user, who has neither the checkout nor its tests.

Blocks of `sh` run, after the blocks that name a file have been written to it. A block of `text`
after one of them quotes its output. Blocks of `console` need a cluster, root, a server that stays
or minutes on Ray, or belong to a tutorial that has its own test. Their commands are only parsed.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from docs.generator.examples import fences, follow
from experiments.jobs.submit_reproduction import EVALUATIONS
from experiments.suite import built_in_suites, load_suite
from tests.docs.pages import DOCS, PAGES, ROOT, USERS_PAGES, blocks, example, name_of
from tests.support.command import Command
from tests.support.command_parser import ROOT_COMMAND, parse

NUMBER = re.compile(r"\d+(?:[.,]\d+)*")

OWN_PROTOCOLS = {
    "primary_backup.py": "Add a protocol",
    "chain.py": "Make a protocol survive crashes",
    "turns.py": "Write a leaderless protocol",
}


def pages_to_run() -> Iterator[Any]:
    for page in USERS_PAGES:
        if blocks(page.read_text(), "sh"):
            marks = () if page.stem == "faults" else pytest.mark.long
            yield pytest.param(page, id=name_of(page), marks=marks)
    findings = DOCS / "explanations/findings.md"
    yield pytest.param(findings, id=name_of(findings), marks=pytest.mark.release)


@pytest.mark.system
@pytest.mark.parametrize("page", [*pages_to_run()])
def test_the_commands_of_a_page_print_the_numbers_that_it_quotes(
    page: Path, tmp_path: Path
) -> None:
    printed = None
    for fence in follow(page.read_text(), tmp_path):
        if fence.language != "text":
            printed = output_of(fence.text, tmp_path) if fence.language == "sh" else None
        elif printed is not None:
            remaining = iter(NUMBER.findall(printed))  # A quote may leave out rows and columns.
            assert all(each in remaining for each in NUMBER.findall(fence.text)), printed


def output_of(script: str, folder: Path) -> str:
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = {"PATH": path, "COLUMNS": "120"}  # A narrow table leaves out columns.
    command = Command(program=("sh", "-ec", script), folder=folder, environment=environment)
    try:
        ended = command.ended()
    finally:
        command.kill()
    assert ended.code == 0, f"{script}\n{ended.out}\n{ended.err}"
    return ended.out


def test_no_page_or_message_expects_sudo_to_find_paxoscope() -> None:
    """The `secure_path` of sudo lacks the virtual environment."""
    bare_name = re.compile(r"\bsudo(?: [\w=/-]+)* paxoscope ")
    packages = "actors", "experiments", "dashboards"
    modules = [module for package in packages for module in (ROOT / package).rglob("*.py")]
    assert [path for path in (*PAGES, *modules) if bare_name.search(path.read_text())] == []


def commands_of(page: str) -> Iterator[list[str]]:
    """Yield the arguments of each `paxoscope` in the blocks of a page, also behind `--`."""
    text = "".join([*blocks(page, "sh"), *blocks(page, "console")])
    for line in text.replace('"$(which paxoscope)"', "paxoscope").splitlines():
        if "paxoscope " in line:
            words = shlex.split(line, comments=True)
            yield from (words[at + 1 :] for at, word in enumerate(words) if word == "paxoscope")


@pytest.fixture
def _files_of_all_pages(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a folder with the files that readers have written."""
    for fence in (each for page in PAGES for each in fences(page.read_text())):
        if fence.file:
            (tmp_path / fence.file).write_text(fence.text)
    for file, heading in OWN_PROTOCOLS.items():
        (tmp_path / file).write_text(example(heading))
    (tmp_path / "trace.csv").write_text("operation,key,size\nget,user1,0\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAY_API_SERVER_ADDRESS", "http://HEAD:8265")  # As a test bed does.


@pytest.mark.usefixtures("_files_of_all_pages")
def test_every_command_in_a_block_parses_and_its_suite_is_valid() -> None:
    parsed = [parse(each) for page in PAGES for each in commands_of(page.read_text())]
    with_suite = [parameters for parameters in parsed if "suite" in parameters]
    assert len(with_suite) > 20
    for parameters in with_suite:
        is_job_of_reproduction = "follow" in parameters and parameters["suite"] in EVALUATIONS
        if not is_job_of_reproduction:
            load_suite(parameters["suite"], parameters["settings"] or ())


def test_every_command_in_a_sentence_exists_with_its_options_and_its_suite() -> None:
    commands = {**ROOT_COMMAND.commands}
    commands |= {f"testbed {name}": each for name, each in commands["testbed"].commands.items()}
    text = "\n".join(page.read_text() for page in PAGES)
    found = re.findall(r"`paxoscope (testbed \w+|\w+)((?:(?! -- )[^`])*)", text)
    assert len(found) > 50
    for name, rest in found:
        options = {e for each in commands[name].params for e in (*each.opts, *each.secondary_opts)}
        assert {*re.findall(r" (--[\w-]+)", rest)} <= {*options, "--help"}, (name, rest)
        if name == "run" and (suite := re.match(r" ([a-z]\w+)(?![\w.])", rest)):
            assert suite[1] in built_in_suites()
