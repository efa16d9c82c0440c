"""The documentation matches the code: settings, columns, limits, commands, examples and links."""

import asyncio
import importlib
import inspect
import pkgutil
import re
import shlex
import tomllib
import types
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any, cast, get_args

import msgspec
import numpy as np
import plotly.graph_objects as go
import pytest
import typer

import experiments.cli.app
from actors.cluster.node_actors import ClientActor, CoordinatorActor, NodeActor, ReplicaActor
from actors.host_limits.profiles import DISKS, NONE, PROFILES
from actors.protocols.config import AcceptTo, CrashModel, ReadsFrom, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.messages import GROUP_MESSAGES, SHARED_MESSAGES
from actors.protocols.registry import PROTOCOLS
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import NodeId, is_host_local
from actors.services.registry import ServiceDefinition
from actors.services.workloads import WORKLOADS
from actors.simulation.system import System
from actors.simulation.trace import Event
from dashboards import plots
from dashboards.app import server
from dashboards.style.theme import Plot
from experiments.analysis.comparison import VERDICTS
from experiments.analysis.result_checks import RULES
from experiments.reproduction.claims import CLAIMS
from experiments.reproduction.figures import FIGURES
from experiments.results.capacity import capacity
from experiments.results.store import (
    COUNTERS_COLUMNS,
    FIRST_COLUMNS,
    LATENCY_COLUMNS,
    TABLES,
    Row,
)
from experiments.runner.monitor import METRICS
from experiments.runner.sweep import run_all
from experiments.suite import Suite, expand, load_suite
from experiments.suite.run_config import RunConfig
from tests.actors.transport.strategies import OWN_MESSAGES
from tests.support import loopback, tutorial_system
from tests.support.fake_backend import FakeBackend
from tests.support.fake_ray_actors import Called

ROOT = Path(__file__).parents[2]
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("docs/**/*.md"))]

DOCS = ROOT / "docs"

README = (ROOT / "README.md").read_text()
CONTRIBUTING = (ROOT / "CONTRIBUTING.md").read_text()
COMMANDS_PAGE = (DOCS / "commands.md").read_text()
PROTOCOLS_PAGE = (DOCS / "protocols" / "README.md").read_text()
MESSAGE_COUNTS_PAGE = (DOCS / "protocols" / "message-counts.md").read_text()
WIRE_FORMAT_PAGE = (DOCS / "wire-format.md").read_text()
MODEL_PAGE = (DOCS / "model.md").read_text()
SUITES_PAGE = (DOCS / "suites.md").read_text()
TUTORIAL_PAGE = (DOCS / "tutorials" / "add_a_protocol.md").read_text()
SECOND_TUTORIAL_PAGE = (DOCS / "tutorials" / "survive_crashes.md").read_text()
THIRD_TUTORIAL_PAGE = (DOCS / "tutorials" / "take_turns.md").read_text()
RESULTS_PAGE = (DOCS / "results.md").read_text()
ARCHITECTURE_PAGE = (DOCS / "architecture.md").read_text()
DASHBOARD_PAGE = (DOCS / "dashboard.md").read_text()
CLUSTER_PAGE = (DOCS / "cluster" / "README.md").read_text()
REPRODUCTION_PAGE = (DOCS / "reproduction.md").read_text()


# --- Reading a page -----------------------------------------------------------------------------


def section(page: str, heading: str) -> str:
    """Return the text below a heading of the second level."""
    _, found, rest = page.partition(f"\n## {heading}\n")
    assert found, f"no section {heading}"
    return rest.partition("\n## ")[0]


def rows(text: str) -> list[list[str]]:
    """Return the cells of each row of the tables in `text`, without header rows."""
    lines = [line for line in text.splitlines() if line.startswith("|")]
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    rules = [index for index, row in enumerate(cells) if set("".join(row)) <= {"-"}]
    heads = {index - 1 for index in rules} | set(rules)
    return [row for index, row in enumerate(cells) if index not in heads]


def names(text: str) -> list[str]:
    """Return the inline code in the first column of the tables in `text`."""
    return [name for row in rows(text) for name in re.findall(r"`([^`]+)`", row[0])]


def blocks(page: str, language: str) -> list[str]:
    """Return the contents of the fenced code blocks in a language."""
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.DOTALL | re.MULTILINE)


def slug(heading: str) -> str:
    """Return the anchor of a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


# --- Links and commands -------------------------------------------------------------------------


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_local_link_has_a_target(page: Path) -> None:
    text = re.sub(r"^```.*?^```", "", page.read_text(), flags=re.DOTALL | re.MULTILINE)
    for link in re.findall(r'(?:\]\(|<img src=")([^)"\s]+)[)"]', text):
        if link.startswith(("https://", "http://")):
            continue
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        assert target.exists(), f"{page.name} links to {link}, which is not there"
        if anchor:
            headings = re.findall(r"^#+ (.+)$", target.read_text(), re.MULTILINE)
            assert anchor in map(slug, headings), f"{page.name} links to {link}: no such heading"


def test_every_page_can_be_reached_from_the_readme() -> None:
    reached, pending = set(), [ROOT / "README.md"]
    while pending:
        if (page := pending.pop()) not in reached and page.exists():
            reached.add(page)
            links = re.findall(r"\]\(([\w./-]+\.md)[#)]", page.read_text())
            pending += [(page.parent / link).resolve() for link in links]
    assert {*PAGES} <= reached


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_source_file_that_a_page_names_exists(page: Path) -> None:
    paths = re.findall(r"`((?:actors|experiments|dashboards|tests)/[\w./]+)`", page.read_text())
    assert [path for path in paths if not (ROOT / path).exists()] == []


def test_every_command_that_runs_a_suite_is_valid(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "trace.csv").write_text("operation,key,size\nget,user1,0\n")
    (tmp_path / "pings.csv").write_text("from,a,b,c\na,0,70,152\nb,71,0,204\nc,152,205,0\n")
    (tmp_path / "primary_backup.py").write_text(*blocks(TUTORIAL_PAGE, "python"))
    (tmp_path / "chain.py").write_text(*blocks(SECOND_TUTORIAL_PAGE, "python"))
    (tmp_path / "turns.py").write_text(*blocks(THIRD_TUTORIAL_PAGE, "python"))
    (tmp_path / "replicas.toml").write_text(blocks(SUITES_PAGE, "toml")[0])
    tutorial_system.write_files(tmp_path)
    monkeypatch.chdir(tmp_path)
    text = "\n".join(page.read_text() for page in PAGES)
    commands = re.findall(r"(?:^    |`)paxoscope (?:run|tune|submit) +(\w[^`\n#]*)", text, re.M)
    assert len(commands) > 20
    for command in commands:
        suite, *options = shlex.split(command)
        values = [value for option, value in pairwise(options) if option == "--set"]
        if suite != "SUITE":
            load_suite(suite, values)


def test_the_pages_that_the_code_refers_to_exist() -> None:
    folders = ("actors", "experiments", "dashboards")
    files = [each for folder in folders for each in (ROOT / folder).rglob("*.*")]
    texts = [each.read_text() for each in files if each.suffix in {".py", ".toml", ".json"}]
    found = re.findall(r'(?:"([^"\n]+)" in )?docs/([\w/-]+\.md)', "\n".join(texts))
    assert len(found) > 10
    for heading, page in found:
        assert f"# {heading}" in (DOCS / page).read_text()


def test_every_option_in_a_command_or_a_table_exists() -> None:
    text = "\n".join(page.read_text() for page in PAGES)
    command = r"(?<![\w/-])paxoscope (?:testbed )?(\w+)((?:(?! -- )[^`\n#])*)"
    used = [(name, re.findall(r" (--[\w-]+)", rest)) for name, rest in re.findall(command, text)]
    for commands, table in re.findall(r"^\| option of (.+?) \|.*\n((?:\|.*\n)+)", text, re.M):
        listed = re.findall(r"^\| `(--[\w-]+)", table, re.M)
        used += [(name, listed) for name in re.findall(r"(\w+)`", commands)]
    assert sum(len(options) for _, options in used) > 50
    existing = _options_of_commands()
    unknown = [(name, each) for name, options in used for each in {*options} - existing[name]]
    assert unknown == []


def _options_of_commands() -> dict[str, set[str]]:
    """Return the options of each command. `run` has those of `testbed run`, too."""
    app = cast(Any, typer.main.get_command(experiments.cli.app.app)).commands
    found: defaultdict[str, set[str]] = defaultdict(set)
    for name, command in [*app.items(), *app["testbed"].commands.items()]:
        for each in command.params:
            found[name].update(each.opts, each.secondary_opts)
    return found


def test_every_value_of_a_setting_is_valid() -> None:
    text = "\n".join(page.read_text() for page in PAGES)
    values = set(re.findall(r"`(\w+ = [^`]+)`", text))
    assert len(values) > 10
    for value in values:
        msgspec.convert(tomllib.loads(value), RunConfig)


@pytest.mark.parametrize("goal", ["demo", "test"])
def test_the_readme_names_the_first_two_commands(goal: str) -> None:
    assert f"make {goal}" in README
    assert re.search(rf"^{goal}:", (ROOT / "Makefile").read_text(), re.MULTILINE)


def test_every_command_of_the_command_line_is_listed() -> None:
    commands = cast(Any, typer.main.get_command(experiments.cli.app.app)).commands
    assert set(re.findall(r"^\| `paxoscope (\w+)", COMMANDS_PAGE, re.MULTILINE)) == set(commands)


def test_every_command_on_a_page_exists() -> None:
    commands = cast(Any, typer.main.get_command(experiments.cli.app.app)).commands
    text = "\n".join(page.read_text() for page in PAGES)
    assert set(re.findall(r"(?:^    |`)paxoscope (\w+)", text, re.MULTILINE)) <= set(commands)


@pytest.mark.slow
def test_the_example_of_the_readme_shows_a_figure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shown: list[go.Figure] = []

    def show(figure: go.Figure) -> None:
        shown.append(figure)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(go.Figure, "show", show)
    (source,) = blocks(README, "python")
    short = source.replace('"demo"', '"demo", clients=[3, 10], warmup_s=0.1, duration_s=0.1')
    exec(short, {})  # noqa: S102 - our own text.
    assert {"JPaxos", "S-Paxos"} <= {trace.name for figure in shown for trace in figure.data}


def test_every_package_is_listed() -> None:
    """Single modules need no description."""
    roots = [ROOT / "actors", ROOT / "experiments", ROOT / "dashboards"]
    packages = {path.parent.name for root in roots for path in root.rglob("*.py")}
    listed = {name.rstrip("/") for name in _first_column(section(ARCHITECTURE_PAGE, "Modules"))}
    assert packages <= listed | {"actors", "experiments", "dashboards"}


def _first_column(listed: str) -> list[str]:
    """Return the names in an indented list. A wider gap separates them from the descriptions."""
    return re.findall(r"^    +(\S+(?: \S+)*)", listed, re.MULTILINE)


# --- Settings and messages ----------------------------------------------------------------------


def test_every_setting_is_documented_with_its_default() -> None:
    documented = {
        row[0].strip("`"): tomllib.loads(f"default = {row[2].strip('`')}")["default"]
        for row in rows(section(SUITES_PAGE, "Settings"))
    }
    assert documented == msgspec.structs.asdict(RunConfig())


def test_every_message_is_documented_with_its_tag() -> None:
    documented = {
        row[0].strip("`"): int(row[1]) for row in rows(section(WIRE_FORMAT_PAGE, "Messages"))
    }
    kinds = (*SHARED_MESSAGES, *GROUP_MESSAGES, *OWN_MESSAGES)
    assert documented == {kind.__name__: kind.__struct_config__.tag for kind in kinds}


def test_every_protocol_has_a_page_and_a_row_with_what_it_supports() -> None:
    overview = {row[0]: row[2:] for row in rows(PROTOCOLS_PAGE.partition("\n## ")[0])}
    assert overview == {
        f"[`{name}`]({name}.md)": [
            _choices(each.crash_models if each.is_replicated else ["crash_stop"], CrashModel),
            _choices(each.reads_from, ReadsFrom),
        ]
        for name, each in PROTOCOLS.shipped().items()
    }


def _choices(supported: Sequence[str], kind: object) -> str:
    """Return the cell that lists the supported values of a literal type."""
    is_all = {*supported} == {*get_args(kind)}
    return "all" if is_all else ", ".join(f"`{each}`" for each in supported)


def _documented_messages() -> list[tuple[str, str, int, int]]:
    """Return protocol, `accept_to`, n and count for each cell in the table of messages."""
    return [
        (row[0], row[1], n, int(count))
        for row in rows(section(MESSAGE_COUNTS_PAGE, "Messages on the network"))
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
    assert system.run_until(completed=20, seconds=10)
    for clients in system.clients:
        clients.stop()
    system.world.run(seconds=1)  # Deliver the messages in transit.
    assert delivered.total() == system.completed * count, delivered


def test_the_settings_of_each_workload_are_documented() -> None:
    keys = ("kv_get_fraction", "kv_reads", "kv_writes", "kv_popular_keys")
    documented = {
        row[0].strip("`"): tuple(cell.strip("`") for cell in row[2:])
        for row in rows(section(SUITES_PAGE, "Workloads"))
    }
    suite = Suite(name="docs", axes={"workload": [each for each in WORKLOADS if each != NONE]})
    assert documented == {
        point.workload: tuple(str(getattr(point, key)) for key in keys) for point in suite.points()
    }


def test_every_crash_model_is_explained() -> None:
    assert names(section(PROTOCOLS_PAGE, "Guarantees")) == list(get_args(CrashModel))


# --- The evaluation -----------------------------------------------------------------------------


def test_the_limits_of_each_profile_are_documented() -> None:
    text = section(MODEL_PAGE, "Hosts with limits")
    settings = {row[0].strip("`"): row[2:] for row in rows(text)}
    profiles = ("ethernet-10mbit", "ethernet-100mbit", "srds12")
    profiles += ("tcp-10mbit", "tcp-100mbit", "tcp-1gbit")
    assert {NONE, *profiles} == PROFILES.keys()
    for column, profile in enumerate(profiles):
        documented = {key: float(cells[column]) for key, cells in settings.items()}
        defaults = {key: float(getattr(RunConfig(), key)) for key in documented}
        assert documented == defaults | PROFILES[profile]


def test_the_limits_of_each_disk_are_documented() -> None:
    table = rows(section(MODEL_PAGE, "Disks"))
    documented = {
        name.strip("`"): {"disk_sync_ms": float(sync_ms), "disk_mb_s": float(mb_s)}
        for name, sync_ms, mb_s, _ in table
    }
    assert documented | {NONE: {}} == DISKS


SMALL_BATCHES = {"batch_bytes_max": 8192, "dissemination_batch_bytes_max": 8192}
"""The batch sizes of most `srds12` suites."""


def test_the_documented_capacities_are_correct() -> None:
    table = rows(section(MODEL_PAGE, "Computed capacity"))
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
            assert bound_by == f"{found.resource}, {found.host}"


def test_every_figure_of_the_evaluation_is_listed_with_its_suites() -> None:
    documented = {
        row[0].strip("`"): re.findall(r"`(\w+)`", row[1])
        for row in rows(section(REPRODUCTION_PAGE, "The figures"))
    }
    assert documented == {each.figure_id: list(each.suites) for each in FIGURES.values()}


def test_every_claim_is_listed() -> None:
    listed = [row[0] for row in rows(section(REPRODUCTION_PAGE, "Claims"))]
    assert listed == [claim.claim_id for claim in CLAIMS]


# --- Comparing results --------------------------------------------------------------------------


def test_every_verdict_on_a_point_is_explained() -> None:
    assert names(section(RESULTS_PAGE, "Compare two result folders")) == list(VERDICTS)


def test_every_warning_is_listed_with_its_severity() -> None:
    listed = {row[0].strip("`"): row[1] for row in rows(section(RESULTS_PAGE, "Warnings"))}
    assert listed == {name: rule.severity for name, rule in RULES.items()}


# --- Metrics ------------------------------------------------------------------------------------


def test_every_metric_is_listed_with_its_labels() -> None:
    listed = {
        row[0].strip("`"): re.findall(r"`(\w+)`", row[1])
        for row in rows(section(CLUSTER_PAGE, "Metrics"))
    }
    assert listed == {f"ray_{name}": list(metric.labels) for name, metric in METRICS.items()}


# --- The dashboard ------------------------------------------------------------------------------


def test_every_page_of_the_dashboard_is_listed() -> None:
    listed = {row[1].strip("`"): row[0] for row in rows(section(DASHBOARD_PAGE, "Pages"))}
    assert listed == {path: page.title for path, page in server.PAGES.items()}


def test_every_plot_is_listed_with_its_arguments() -> None:
    listed = {
        row[0].strip("`"): [argument.strip("`") for argument in row[2].split(", ")]
        for row in rows((DOCS / "figures.md").read_text())
    }
    prefix = f"{plots.__name__}."
    modules = [
        importlib.import_module(each.name) for each in pkgutil.walk_packages(plots.__path__, prefix)
    ]
    required = {
        f"{module.__name__.removeprefix(prefix)}.{name}": [
            each.name
            for each in inspect.signature(plot).parameters.values()
            if each.default is each.empty
        ]
        for module in modules
        for name, plot in vars(module).items()
        if isinstance(plot, Plot) and plot.__module__ == module.__name__
    }
    assert listed == required


@pytest.mark.slow
@pytest.mark.long
def test_the_examples_for_notebooks_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs all examples as one notebook, with a suite that takes less time."""
    monkeypatch.chdir(tmp_path)
    notebook = types.ModuleType("notebook")
    short = 'case="100 Mbit/s hosts", warmup_s=0.1, duration_s=0.3, network_delay_ms=5'
    for cell in blocks((DOCS / "python.md").read_text(), "python"):
        exec(cell.replace('"demo"', f'"demo", {short}'), notebook.__dict__)  # noqa: S102 - our own text.
    names = notebook.__dict__
    assert {*names["results"].points["clients"]} == {1, 4, 16, 64}
    assert len(names["by_bin"]) == 3
    assert names["history"].data
    assert {"JPaxos", "S-Paxos"} <= {*names["table"]["trace"]}


# --- Tables -------------------------------------------------------------------------------------


class LastRow:
    """Stores the row of the last run."""

    def __init__(self) -> None:
        self.row: Row = {}

    def save_run(self, row: Row, tables: object) -> None:
        self.row = row


def test_every_column_of_the_table_of_runs_is_described() -> None:
    suite, last_row = Suite(name="docs", base={"clients": 1, "duration_s": 0.1}), LastRow()
    with FakeBackend() as backend:
        run_all(suite, expand(suite), backend=backend, results=last_row)
    columns = [key for key in last_row.row if key not in RunConfig.__struct_fields__]
    documented = names(section(RESULTS_PAGE, "runs.parquet"))
    assert sorted(documented) == sorted({*columns, *FIRST_COLUMNS, "checksums"})
    assert documented[: len(FIRST_COLUMNS)] == list(FIRST_COLUMNS)


@pytest.mark.parametrize("table", ["timeline", "latency", "events"])
def test_every_column_of_a_table_over_time_is_described(table: str) -> None:
    assert names(section(RESULTS_PAGE, table)) == ["run_id", *TABLES[table]]


def test_service_times_have_the_same_columns_as_latencies() -> None:
    assert "[latency](#latency)" in section(RESULTS_PAGE, "service")
    assert TABLES["service"] == LATENCY_COLUMNS


def counter_columns(folder: Path) -> set[str]:
    """Return all columns that actors add to the counters, except those by message type."""

    async def columns(actor: NodeActor) -> tuple[str, ...]:
        await actor.listen("127.0.0.1")
        await actor.start_measuring()
        table, _ = await actor.measurements()
        await loopback.stop(actor)
        return table.columns

    found: set[str] = set()
    for name, protocol in PROTOCOLS.shipped().items():
        config = WorkloadConfig(
            protocol=name, replicas=1, clients=1, crash_model="full", egress_mbit_s=1, disk_mb_s=1
        )
        actors = [ReplicaActor(0, config, b"", str(folder / name)), ClientActor(0, config, b"")]
        if protocol.coordinator:
            actors.append(CoordinatorActor(0, config, b"", str(folder / "coordinator")))
        for actor in actors:
            found.update(asyncio.run(columns(actor)))
    return found | asyncio.run(ray_transport_columns())


async def ray_transport_columns() -> set[str]:
    """Return the columns of the Ray transport, which can be read without Ray."""
    replica = NodeId("replica", 0)
    return set(Called(replica).transport.counts())


def test_every_column_of_the_counters_is_described(tmp_path: Path) -> None:
    documented = names(section(RESULTS_PAGE, "counters"))
    by_type = {name for name in documented if name.endswith(".<Type>")}
    assert set(documented) - by_type == {"run_id", *COUNTERS_COLUMNS, *counter_columns(tmp_path)}
    assert by_type == {
        f"{reach}_{what}_{direction}.<Type>"
        for reach in ("network", "local")
        for what in ("messages", "bytes")
        for direction in ("in", "out")
    }


# --- Examples -----------------------------------------------------------------------------------


def test_the_example_suites_can_be_run(tmp_path: Path) -> None:
    suites = blocks(SUITES_PAGE, "toml")
    assert suites
    for text in suites:
        path = tmp_path / "suite.toml"
        path.write_text(text)
        assert expand(load_suite(str(path)))


def example(file: str) -> types.ModuleType:
    """Return the example for `file` in CONTRIBUTING.md, as a module."""
    examples = blocks(CONTRIBUTING, "python")
    (source,) = (block for block in examples if block.startswith(f"# {file}\n"))
    module = types.ModuleType(Path(file).stem)
    exec(source, module.__dict__)  # noqa: S102 - our own text.
    return module


def test_the_example_service_counts_its_commands() -> None:
    kind: ServiceDefinition = example("actors/services/counter.py").SERVICE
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
