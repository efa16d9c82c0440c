"""The manual's steps of S-Paxos lead to the methods that take them."""

import re
from operator import attrgetter
from pathlib import Path

from actors.protocols.spaxos import steps

PAGE = Path(__file__).parents[2] / "docs" / "internals" / "dissemination.md"


def test_the_pseudocode_the_table_and_the_file_have_the_same_steps():
    text = PAGE.read_text(encoding="utf-8")
    table = re.findall(r"^\| (\d) [^|]+\| `([\w.]+)` \|$", text, re.MULTILINE)
    methods = [attrgetter(name)(steps) for _, name in table]

    assert [step for step, _ in table] == re.findall(r"^(\d)  ", text, re.MULTILINE) != []
    assert [method.__doc__.partition(":")[0] for method in methods] == [
        f"Step {step}" for step, _ in table
    ]
