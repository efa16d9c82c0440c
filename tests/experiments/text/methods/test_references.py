"""Paxoscope and the papers behind its protocols can be cited."""

from pathlib import Path

import pytest
import yaml

from actors.protocols.registry import replicated_protocols
from experiments import __version__
from experiments.text.methods import references

ROOT = Path(__file__).parents[4]


def test_every_replicated_protocol_has_a_reference() -> None:
    for protocol in replicated_protocols():
        keys = references.keys_of(protocol)
        assert keys
        assert references.bibtex(keys).count("\n  title = ") == len(keys)


def test_the_entries_are_those_of_the_given_keys() -> None:
    text = references.bibtex(["spaxos", "paxoscope"])
    assert text.startswith("@inproceedings{spaxos,\n")
    assert text.count("\n@") == 1
    assert text.count("{") == text.count("}")


def test_the_citation_file_names_this_version() -> None:
    citation = yaml.safe_load((ROOT / "CITATION.cff").read_text())
    assert citation["version"] == __version__
    assert f"title = {{{citation['title']}}}" in references.bibtex(["paxoscope"])
    assert {"cff-version", "message", "title", "authors"} <= {*citation}


@pytest.mark.parametrize("mark", ["[@spaxos,]", "[@spaxosraft]", "[@spaxos,,raft]"])
def test_a_malformed_mark_is_ordinary_text(mark: str) -> None:
    assert references.cited_in(f"{mark} and Raft[@raft,spaxos]") == ["raft", "spaxos"]
    assert references.write(mark, references.PLAIN) == mark


def test_letters_with_accents_become_commands() -> None:
    commands = r"{\r{A}}{\k{e}}{\={o}}{\u{g}}{\H{o}}{\'{e}}"
    assert references._escape_field("Åęōğőé") == commands
