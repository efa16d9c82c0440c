"""Addresses and home folders are replaced, and nothing else."""

from pathlib import Path

import pyarrow as pa
import pytest

from experiments.storage.bundle import _redacted
from experiments.storage.redaction import Redaction


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("its node 10.0.0.12 cannot reach 10.0.0.1.", "its node node-1 cannot reach node-2."),
        ("http://10.0.0.1:2379,10.0.0.1:80", "http://node-1:2379,node-1:80"),
        ('{"failure": "lost\\n10.0.0.1"}', '{"failure": "lost\\nnode-1"}'),
        ("ipv6:[2001:db8::7]:80, 2001:db8::7: refused", "ipv6:[node-1]:80, node-1: refused"),
        ("0a1b2c@fd00::7 0a1b2d@lab-7.example.org", "0a1b2c@node-1 0a1b2d@node-2"),
        ('address = "lab7" # lab7, lab77', 'address = "node-1" # node-1, lab77'),
        ("--address ray://head.example:10001", "--address ray://node-1:10001"),
        ("--address=head.example:6379 --quick", "--address=node-1:6379 --quick"),
        ('File "/home/anna/x.py", program=/Users/bo/etcd', 'File "~/x.py", program=~/etcd'),
        (f"{Path.home()}/trace.csv", "~/trace.csv"),
    ],
)  # fmt: skip
def test_a_text_loses_its_addresses_and_home_folders(text: str, expected: str) -> None:
    redaction = Redaction()
    redaction.learn(text)
    assert redaction.text(text) == expected


def test_other_texts_stay() -> None:
    text = (
        "--address auto, 127.0.0.1, ::1, 2027-01-05T13:43:18+00:00 at 13:43:18, 3.11.2, 1.2.3.4.5, "
        "300.1.1.1, std::bad_alloc, pkg.module:PROTOCOL, kill host-1 @2s, https://x.org/home/page"
    )
    redaction = Redaction()
    redaction.learn(text)
    assert redaction.text(text) == text


def test_versions_and_values_that_only_resemble_addresses_stay() -> None:
    kept = {"os": ["Linux-5.15.153.1"], "system_version": ["3.4.2.1"], "place": ["leader"]}
    table = pa.table({"address": ["leader"], "detail": pa.array([None], pa.string()), **kept})
    redaction = Redaction()
    redaction.learn(table)
    assert redaction.table(table).to_pydict() == {"address": ["node-1"], "detail": [None], **kept}


def test_a_papers_files_lose_only_the_addresses_that_the_results_have() -> None:
    survey = 'address = "10.0.0.1"\naddress = "gpu_01"\naddress = "leader"'
    kept = 'address = "New York"; y[::2]; Linux-5.15.153.1; 10.0.0.12; the leader; '
    files = {"suite.toml": survey, "paper/mine.tex": kept + "10.0.0.1 and gpu\\_01."}
    redacted = _redacted({name: text.encode() for name, text in files.items()}, Redaction())
    assert redacted["paper/mine.tex"].decode() == kept + "node-1 and node-2."
