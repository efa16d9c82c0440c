"""The label, colour and paper of a protocol are defined in its `PROTOCOL`, and nowhere else."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from actors.protocols.presentation import Presentation
from actors.protocols.registry import PROTOCOLS
from dashboards.figures.offloading import WITHOUT_OFFLOADING, in_order, way
from dashboards.figures.style import theme
from experiments.analysis.sweep_context import NO_SUITE
from experiments.storage import presentations, store
from experiments.storage.environment import ROOT
from experiments.storage.presentations import protocol_name
from experiments.storage.table_files import ResultsError
from experiments.text.methods import references
from experiments.text.methods.paragraph import cited, methods_paragraph

HOSTILE = r"<b>Q</b> & 5% \x}{$"
PAPER = 'Paper("Quorums", ("Doe, Zoë",), 2030, conference="OSDI", pages="1-9")'


def source(fields: str = "") -> str:
    """Return the file of a protocol that is JPaxos under another name."""
    return (
        "from actors.protocols.jpaxos.replica import JPaxosReplica\n"
        "from actors.protocols.presentation import Paper\n"
        "from actors.protocols.registry import Protocol\n"
        f'PROTOCOL = Protocol("quick", "a test", JPaxosReplica, {fields})\n'
    )


def derived(fields: str = "") -> str:
    return (
        "from actors.protocols.spaxos import protocol\n"
        f'PROTOCOL = protocol.PROTOCOL._replace(name="quick", {fields})\n'
    )


@pytest.fixture(autouse=True)
def _no_own_protocols(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PROTOCOLS, "_imported", {})
    monkeypatch.setattr(PROTOCOLS, "_loaded", {})
    monkeypatch.setattr(presentations, "_loaded", {})


def python(folder: Path, code: Path, *arguments: str) -> str:
    environment = os.environ | {"PYTHONPATH": str(code)}
    command = [sys.executable, *arguments]
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run_quick(folder: Path, code: Path) -> Path:
    """Run the protocol `quick` and JPaxos by the command line; return the result folder."""
    (folder / "s.toml").write_text(
        'name = "s"\n[axes]\nprotocol = ["jpaxos", "quick"]\n[base]\nbackend = "simulation"\n'
        "clients = 2\nnetwork_delay_ms = 2\nwarmup_s = 0.1\nduration_s = 0.3\n"
    )
    python(folder, code, "-m", "experiments", "run", "s.toml", "--parallel=1")
    return folder / "results" / "s"


def test_built_in_protocols_have_distinct_labels_and_colours() -> None:
    labels, colours = zip(*theme.PROTOCOLS.values(), strict=True)
    assert len({*labels} - {""}) == len({*colours} - {""}) == len(PROTOCOLS.built_in())


def test_built_in_protocols_name_only_built_in_ones() -> None:
    for each in presentations.built_in_protocols().values():
        named = {*each.combines, each.baseline, *(n for names in each.comparisons for n in names)}
        assert named - {""} <= PROTOCOLS.built_in().keys()


def test_figures_and_menus_keep_their_released_order() -> None:
    assert theme.COLOURS[:3] == tuple(map(theme.colour, ("jpaxos", "spaxos", "multipaxos")))
    assert WITHOUT_OFFLOADING == ("raft", "jpaxos")
    offloaded = ["pigraft", "pigpaxos", "compartmentalized", "sraft", "spaxos", "mandator"]
    assert in_order(["a", *sorted(offloaded)]) == [*offloaded, "a"]
    menu = [
        "jpaxos", "jpaxos,spaxos", "jpaxos,pigpaxos", "spaxos,mandator",
        "pigpaxos,compartmentalized", "jpaxos,pigpaxos,spaxos,mandator", "raft,jpaxos",
        "raft,pigraft,sraft",
    ]  # fmt: skip
    assert [each for each in presentations.comparisons() if each in menu] == menu


def test_a_combination_cites_the_papers_of_its_parts() -> None:
    assert references.keys_of("pigraft") == ("raft", "pigpaxos")


@pytest.mark.long
def test_a_new_file_in_the_package_shows_its_label_colour_and_citation(tmp_path: Path) -> None:
    code = tmp_path / "code"
    for package in ("actors", "experiments", "dashboards"):
        shutil.copytree(ROOT / package, code / package)
    fields = f'label="QuickPaxos", colour="#12AB34", paper={PAPER}, offloading="gossip", '
    fields += 'baseline="raft", comparisons=(("raft", "quick"),)'
    (code / "actors/protocols/quick.py").write_text(source(fields))
    report = (run_quick(tmp_path, code) / "report.html").read_text()
    assert "QuickPaxos" in report
    assert "#12AB34" in report
    program = (
        "from experiments.text.methods import paragraph as m, references as r\n"
        "from dashboards.figures.offloading import way\n"
        "from experiments.analysis import Sweep\n"
        "from experiments.storage import presentations\n"
        "from pathlib import Path\n"
        "sweep = Sweep.read(Path('results/s'))\n"
        "print(m.methods_paragraph(sweep.runs, sweep.context, r.LATEX))\n"
        "print(r.bibtex(m.cited(sweep.runs, sweep.context)))\n"
        "print(way('quick'), presentations.comparisons())"
    )
    printed = python(tmp_path, code, "-c", program)
    for fact in (r"QuickPaxos~\cite{quick}", "@inproceedings{quick,", "gossip", "'raft,quick'"):
        assert fact in printed


@pytest.mark.long
def test_results_present_a_users_protocol_as_text_and_without_its_file(tmp_path: Path) -> None:
    fields = f'label={HOSTILE!r}, colour="#12AB34", paper={PAPER}'
    (tmp_path / "quick.py").write_text(source(fields))
    folder = run_quick(tmp_path, ROOT)
    report = (folder / "report.html").read_text()
    assert "&lt;b&gt;Q&lt;/b&gt;" in report
    assert "<b>Q</b>" not in report
    runs = store.read_runs(folder)
    assert "quick" not in PROTOCOLS.known()
    assert (protocol_name("quick"), theme.colour("quick")) == (HOSTILE, "#12AB34")
    assert r"\& 5\% \textbackslash{}x\}\{\$~\cite{quick}" in methods_paragraph(
        runs, NO_SUITE, references.LATEX
    )
    assert r"Doe, Zo{\"{e}}" in references.bibtex(cited(runs, NO_SUITE))


def test_the_text_of_a_paper_stays_text_in_bibtex() -> None:
    text = "a } \\input{x} %\n@misc{y,"
    PROTOCOLS.load("my.module:P", source(f"paper=Paper({text!r}, ({text!r}, 'A and B'), 2030)"))
    entry = references.bibtex(references.keys_of("my.module:P"))
    assert re.findall(r"^\s*(@\S+|\w+ =)", entry, re.MULTILINE) == [
        "@misc{my_module_P,", "author =", "title =", "year =",
    ]  # fmt: skip
    assert all(line.count("{") == line.count("}") for line in entry.splitlines()[1:-1])
    assert r"a \textbraceright{} \textbackslash{}input\textbraceleft{}x" in entry
    assert entry.count(" and ") == 1


def test_a_protocol_without_these_fields_goes_by_its_name(tmp_path: Path) -> None:
    """Also one that was derived from a built-in protocol, and has inherited its fields."""
    spare = theme.colour("quick")
    for text in (source(), derived()):
        PROTOCOLS.load("quick", text)
        assert (protocol_name("quick"), way("quick")) == ("quick", "quick")
        assert (theme.colour("quick"), references.cite("quick")) == (spare, "")
        presentations.save(tmp_path, ["quick", "jpaxos"])
        assert [*tmp_path.iterdir()] == []


def test_a_derived_protocol_with_a_label_does_not_look_like_its_origin() -> None:
    PROTOCOLS.load("quick", derived('label="S-Paxos II"'))
    assert theme.colour("quick") != theme.colour("spaxos")
    parts = [text for text, colour in theme.split_by_protocol("S-Paxos II and S-Paxos") if colour]
    assert parts == ["S-Paxos II", "S-Paxos"]


def test_two_protocols_with_one_label_go_by_their_names() -> None:
    for name in "ab":
        PROTOCOLS.load(name, source('label="Same"'))
    assert [*map(protocol_name, "ab")] == ["a", "b"]


def test_a_folder_keeps_the_latest_label_of_each_protocol(tmp_path: Path) -> None:
    for name, label in (("a", "A"), ("b", "B"), ("a", "New")):
        PROTOCOLS.load(name, source(f"label={label!r}"))
        presentations.save(tmp_path, [name])
    stored = json.loads((tmp_path / presentations.FILE).read_text())
    assert stored == {"a": {"label": "New"}, "b": {"label": "B"}}


@pytest.mark.parametrize(
    ("fields", "named"),
    [
        ("label=3", "label"),
        ('label="two\\nlines"', "label"),
        ('label="x" * 41', "label"),
        ('label="a [@raft]"', "label"),
        ('colour="red"', "colour"),
        ('colour="#123456;x"', "colour"),
        ('combines="raft"', "combines"),
        ('paper="@misc{x}"', "paper"),
        ('paper=Paper("T", "Doe", 2030)', "paper.authors"),
        ('paper=Paper("T", (), 2030)', "paper.authors"),
        ('paper=Paper("T", ("Doe",), "soon")', "paper.year"),
        ('paper=Paper("T", ("Doe",), 2030, url="x}")', "paper.url"),
    ],
)
def test_a_wrong_field_is_named_in_one_line(fields: str, named: str) -> None:
    with pytest.raises(ValueError, match=rf"^{named}[: ][^\n]*$"):
        PROTOCOLS.load("quick", source(fields))


@pytest.mark.parametrize("content", ["", "[]", '{"a": {"colour": "\\"><script>"}}'])
def test_a_damaged_file_is_refused(tmp_path: Path, content: str) -> None:
    (tmp_path / presentations.FILE).write_text(content)
    with pytest.raises(ResultsError, match=presentations.FILE):
        presentations.load(tmp_path)
    assert presentations.find_presentation("a") == Presentation()


def test_a_folder_cannot_change_a_built_in_protocol(tmp_path: Path) -> None:
    (tmp_path / presentations.FILE).write_text('{"raft": {"label": "Other"}}')
    presentations.load(tmp_path)
    assert protocol_name("raft") == "Raft"
