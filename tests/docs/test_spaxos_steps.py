"""The manual's steps of S-Paxos lead to the methods that take them."""

import re
from operator import attrgetter

from actors.protocols.spaxos import steps
from tests.docs.pages import read, section


def test_the_pseudocode_the_table_and_the_file_have_the_same_steps():
    text = section(read("internals/protocols.md"), "The algorithm of S-Paxos")
    table = re.findall(r"^\| (\d) [^|]+\| `([\w.]+)` \|$", text, re.MULTILINE)
    methods = [attrgetter(name)(steps) for _, name in table]

    assert [step for step, _ in table] == re.findall(r"^(\d)  ", text, re.MULTILINE) != []
    assert [method.__doc__.partition(":")[0] for method in methods] == [
        f"Step {step}" for step, _ in table
    ]
