"""The pages written by hand match the code: their links, tables and examples."""

import re
import tomllib
import types
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import get_args

import msgspec
import numpy as np
import pytest

import paxoscope
from actors.checker.mutants import MUTANTS
from actors.host_limits.profiles import PROFILES
from actors.protocols.config import AcceptTo, CrashModel, ReadsFrom, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.registry import PROTOCOLS
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import is_host_local
from actors.services.registry import ServiceDefinition
from actors.simulation.system import System
from actors.simulation.trace import Event
from dashboards.app import manual, server
from experiments.analysis.regressions import VERDICTS
from experiments.model.capacity import capacity
from experiments.reproduction.claims import CLAIMS
from experiments.reproduction.groups import REAL_HOSTS
from experiments.runner.progress.monitor import METRICS
from experiments.suite import Suite
from experiments.suite.definition import MAIN_MEASURES
from experiments.suite.evaluations import FIGURES
from experiments.suite.links import with_tied_downlink
from experiments.suite.run_config import RunConfig
from tests.docs.pages import (
    DOCS,
    PAGES,
    ROOT,
    USERS_PAGES,
    blocks,
    example,
    name_of,
    names,
    read,
    rows,
    section,
)
from tests.support.completion import run_until

README = (ROOT / "README.md").read_text()
PROTOCOLS_PAGE = read("explanations/protocols.md")
DETAILS_PAGE = read("internals/protocols.md")
CLAIMS_PAGE = read("internals/claims.md")


# --- Paths and names. `make check` follows the links. -------------------------------------------


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_every_source_file_that_a_page_names_exists(page: Path) -> None:
    paths = re.findall(r"`((?:actors|experiments|dashboards|tests)/[\w./]+)`", page.read_text())
    assert [path for path in paths if not (ROOT / path).exists()] == []


@pytest.mark.system
def test_the_pages_that_the_code_refers_to_exist() -> None:
    folders = ("actors", "experiments", "dashboards", "paxoscope")
    files = [each for folder in folders for each in (ROOT / folder).rglob("*.*")]
    texts = [each.read_text() for each in files if each.suffix in {".py", ".toml", ".json"}]
    found = re.findall(r'(?:"([^"\n]+)" in )?docs/([\w/-]+\.md)(?:#([\w-]+))?', "\n".join(texts))
    assert len(found) > 10
    for heading, page, anchor in found:
        assert f"# {heading}" in read(page)
        assert not anchor or f'id="{anchor}"' in manual.render(DOCS / page)


def test_every_value_of_a_setting_is_valid() -> None:
    text = "\n".join(page.read_text() for page in PAGES)
    values = set(re.findall(r"`(\w+ = [^`]+)`", text))
    assert len(values) > 10
    for value in values:
        settings = tomllib.loads(value)
        if settings.keys() <= {*Suite.__struct_fields__}:
            msgspec.convert({"name": "any"} | settings, Suite)
        else:
            msgspec.convert(with_tied_downlink(settings), RunConfig)


def test_every_make_goal_in_a_command_exists() -> None:
    text = "\n".join(page.read_text() for page in PAGES if page.name != "CHANGELOG.md")
    commands = "\n".join([*blocks(text, "console"), *re.findall(r"`(make [\w-]+)`", text)])
    named = {*re.findall(r"^make ([a-z-]+)", commands, re.MULTILINE)}
    goals = {*re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE)}
    assert {"demo", "test"} <= named <= goals


@pytest.mark.system
def test_the_readme_suite_gives_the_calculated_speedups(tmp_path: Path) -> None:
    """The JPaxos leader sends each request n - 1 times, and an S-Paxos host receives it once."""
    (suite,) = blocks(README, "toml")
    path = tmp_path / "hosts.toml"
    path.write_text(suite)
    slow_links = dict(re.findall(r"--set (\w+)=([\w-]+)", README))
    table = paxoscope.run(path, out=tmp_path / "results", **slow_links).table()
    assert list(table["vs_protocol"].dropna()) == pytest.approx([2, 4], rel=0.1)


def test_the_code_map_links_to_the_actor_classes() -> None:
    (line,) = (line for line in README.splitlines() if "`ReplicaActor`" in line)
    (target,) = re.findall(r"\]\((.+?)\)", line)
    classes = re.findall(r"^class (\w+)", (ROOT / target).read_text(), re.MULTILINE)
    assert set(re.findall(r"`(\w+Actor)`", line)) <= set(classes)


def test_every_package_is_listed() -> None:
    """Single modules need no description."""
    roots = [ROOT / "actors", ROOT / "experiments", ROOT / "dashboards"]
    packages = {path.parent.name for root in roots for path in root.rglob("*.py")}
    listed = {
        name.rstrip("/")
        for name in _first_column(section(read("internals/architecture.md"), "Modules"))
    }
    assert packages <= listed | {"actors", "experiments", "dashboards"}


@pytest.mark.system
@pytest.mark.parametrize("page", ["internals/architecture.md", "internals/checklists.md"])
def test_every_name_in_the_architecture_is_in_the_code(page: str) -> None:
    folders = ("actors", "experiments", "dashboards", "paxoscope", "tests", "docs/generator")
    files = [each for folder in folders for each in (ROOT / folder).rglob("*.py")]
    source = "\n".join(f"{each.relative_to(ROOT)} {each.read_text()}" for each in files)
    prose = re.sub(r"^```.*?^```", "", read(page), flags=re.S | re.M)
    prose = re.sub(r"`(pngquant|git|pip) [^`]*`", "", prose)  # The commands of other programs.
    code = " ".join(re.findall(r"`([^`*]+)`", re.sub(r"`[^`\s]*\*[^`\s]*`", "", prose)))
    assert {*re.findall(r"\w+", code)} - {*re.findall(r"\w+", source)} == set()


def _first_column(listed: str) -> list[str]:
    """Return the names in an indented list. A wider gap separates them from the descriptions."""
    return re.findall(r"^ *(\S+(?: \S+)*)", listed, re.MULTILINE)


# --- Protocols ----------------------------------------------------------------------------------


def test_every_protocol_has_a_row_with_what_it_supports() -> None:
    overview = {row[0].split("`")[1]: row[2:] for row in rows(PROTOCOLS_PAGE.partition("\n## ")[0])}
    assert overview == {
        name: [
            _choices(each.crash_models if each.is_replicated else ["crash_stop"], CrashModel),
            _choices(each.reads_from, ReadsFrom),
        ]
        for name, each in PROTOCOLS.built_in().items()
    }


def _choices(supported: Sequence[str], kind: object) -> str:
    """Return the cell that lists the supported values of a literal type."""
    is_all = {*supported} == {*get_args(kind)}
    return "all" if is_all else ", ".join(f"`{each}`" for each in supported)


def _documented_messages() -> list[tuple[str, str, int, int]]:
    """Return protocol, `accept_to`, n and count for each cell in the table of messages."""
    return [
        (protocol, row[1], n, int(count))
        for row in rows(section(DETAILS_PAGE, "Messages on the network"))
        for protocol in row[0].split(", ")
        for n, count in zip((3, 5, 7, 9), row[3:], strict=True)
    ]


@pytest.mark.parametrize(("protocol", "accept_to", "n", "count"), _documented_messages())
def test_the_documented_messages_per_request_are_correct(
    protocol: str, accept_to: AcceptTo, n: int, count: int
) -> None:
    """The page does not count heartbeats. So their interval is longer than the run."""
    delivered: Counter[str] = Counter()

    def log(event: Event) -> None:
        if event.verb != "receive" or event.address is None or event.sender is None:
            return
        if not is_host_local(event.sender, event.address):
            delivered[type(event.subject).__name__] += 1

    config = WorkloadConfig(
        protocol=protocol,
        accept_to=accept_to,
        replicas=n,
        clients=1,
        heartbeat_interval_ms=60_000,
        suspect_timeout_ms=600_000,
    )
    system = System(config, log=log)
    assert run_until(system, completed=20, seconds=10)
    for clients in system.clients:
        clients.stop()
    system.world.run(seconds=1)  # Deliver the messages in transit.
    assert delivered.total() == system.completed * count, delivered


def test_every_rule_of_figure_2_leads_to_a_member_of_a_class() -> None:
    source = "\n".join(each.read_text() for each in (ROOT / "actors/protocols").rglob("*.py"))
    bodies = dict(re.findall(r"^class (\w+)(.*?)(?=^class |\Z)", source, re.MULTILINE | re.DOTALL))
    members = re.findall(r"`(\w+)\.(\w+)`", section(DETAILS_PAGE, "Where each rule is"))
    assert len(members) > 20
    assert [
        (c, m)
        for c, m in members
        if not re.search(rf"(def |self\.|^ +){m}\b", bodies[c], re.MULTILINE)
    ] == []


def test_the_deliberate_bugs_are_named_and_counted_correctly() -> None:
    of_raft = [each.name for each in MUTANTS if each.faulty.__module__.endswith(".raft")]
    assert {*names(section(DETAILS_PAGE, "Deliberate bugs"))} <= {*of_raft}
    assert f" {len(of_raft)} bugs" in DETAILS_PAGE
    counts = rf"has {len(MUTANTS)}\sdeliberate bugs, of which {len(of_raft)} "
    assert re.search(counts, read("guides/checker.md"))


def test_every_crash_model_is_explained() -> None:
    assert names(section(PROTOCOLS_PAGE, "Guarantees")) == list(get_args(CrashModel))


# --- The evaluation -----------------------------------------------------------------------------


SMALL_BATCHES = {"batch_bytes_max": 8192, "dissemination_batch_bytes_max": 8192}
"""The batch sizes of most `srds12` suites."""


def test_the_documented_capacities_are_correct() -> None:
    table = rows(section(read("internals/host-model.md"), "Computed capacity"))
    assert table
    for profile, protocol, bound_by, *in_thousands in table:
        for replicas, thousands in zip((3, 5, 7, 9, 11), in_thousands, strict=True):
            config = WorkloadConfig(
                protocol=protocol,
                replicas=replicas,
                requests_per_frame_max=128,
                **PROFILES[profile.strip("`")],
                **(SMALL_BATCHES if profile == "`srds12`" else {}),
            )
            found = capacity(config)
            assert float(thousands) == pytest.approx(found.throughput_rps / 1e3, abs=0.05)
            assert bound_by == found.bottleneck.name


def test_every_figure_of_the_evaluation_is_listed_with_its_suites() -> None:
    documented = {
        row[0].strip("`"): re.findall(r"`(\w+)`", row[1])
        for row in rows(section(CLAIMS_PAGE, "The figures"))
    }
    assert documented == {each.figure_id: list(each.suites) for each in FIGURES.values()}


def test_every_claim_is_listed() -> None:
    listed = [row[0] for row in rows(section(CLAIMS_PAGE, "Claims"))]
    assert listed == [claim.claim_id for claim in CLAIMS if claim.group != REAL_HOSTS]


# --- Comparing results --------------------------------------------------------------------------


def test_every_verdict_on_a_point_is_explained() -> None:
    assert names(section(read("reference/table.md"), "Verdicts")) == list(VERDICTS)


def test_every_main_measure_is_named() -> None:
    listed = section(read("reference/table.md"), "The subject and the main measure")
    assert [each for each in MAIN_MEASURES if f"`{each}`" not in listed] == []


# --- Metrics ------------------------------------------------------------------------------------


def test_every_metric_is_listed_with_its_labels() -> None:
    listed = {
        row[0].strip("`"): re.findall(r"`(\w+)`", row[1])
        for row in rows(section(read("reference/cluster.md"), "Metrics"))
    }
    assert listed == {f"ray_{name}": list(metric.labels) for name, metric in METRICS.items()}


# --- The dashboard ------------------------------------------------------------------------------


def test_every_page_of_the_dashboard_is_listed() -> None:
    listed = {
        row[1].strip("`"): row[0] for row in rows(section(read("guides/dashboard.md"), "Pages"))
    }
    assert listed == {path: page.title for path, page in server.PAGES.items()}


@pytest.mark.long
def test_the_examples_for_notebooks_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs all examples as one notebook, with a suite that takes less time."""
    monkeypatch.chdir(tmp_path)
    notebook = types.ModuleType("notebook")
    short = 'case="100 Mbit/s hosts", warmup_s=0.1, duration_s=0.3, network_delay_ms=5'
    for cell in blocks(section(read("guides/results.md"), "Use Python or a notebook"), "python"):
        exec(cell.replace('"demo"', f'"demo", {short}'), notebook.__dict__)  # noqa: S102 - our own text.
    names = notebook.__dict__
    assert {*names["results"].points["clients"]} == {1, 4, 16, 64}
    assert names["throughput_rps"].max() > 0
    assert names["history"].data
    assert {*names["tails"]["clients"]} == {1, 4, 16, 64}
    assert {"JPaxos", "S-Paxos"} <= {trace.name for trace in names["figure"].data}


# --- Examples -----------------------------------------------------------------------------------


@pytest.mark.parametrize("page", USERS_PAGES, ids=name_of)
def test_no_example_for_users_imports_an_internal_module(page: Path) -> None:
    internal = r"^ *(?:from|import) (?:actors|experiments|dashboards)\b.*"
    assert re.findall(internal, page.read_text(), re.MULTILINE) == []


def test_the_example_service_counts_its_commands() -> None:
    module = types.ModuleType("counter")
    exec(example("Write a service"), module.__dict__)  # noqa: S102 - our own text.
    kind: ServiceDefinition = module.SERVICE
    service: Service = kind.service()
    first = list(service.execute(ByteStringArray.from_bytes_list([b"a", b"b"])).values())
    assert first == [number.to_bytes(8, "little") for number in (1, 2)]
    copy = kind.service()
    copy.restore(service.snapshot())
    assert list(copy.execute(ByteStringArray.from_bytes_list([b""])).values()) == [
        (3).to_bytes(8, "little")
    ]
    clients = np.zeros(2, np.uint32)
    assert kind.workload(WorkloadConfig()).commands(clients, clients).count == 2
