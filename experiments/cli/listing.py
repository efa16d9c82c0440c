"""`paxoscope list`: print the suites, protocols and services, the settings, or the columns.

Protocols, external systems and services are *extensions*. Each is built-in or user-defined, for
example by a file in the current folder.
"""

from typing import Any

from rich.padding import Padding
from rich.table import Column
from rich.text import Text

from actors.notation.formatting import format_duration, format_value
from actors.plugins.extensions import Extensions
from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from experiments.runner.progress.time_estimate import expected_s
from experiments.suite import expand, load_suite
from experiments.suite.run_config import DECLARED, KINDS, RunConfig, describe_type
from experiments.suite.subjects import SUBJECTS, suites_by_subject
from experiments.terminal import Terminal, titled_table

_FIRST_STEPS = {
    "reproduce": "Reproduce the S-Paxos paper; with --quick, in minutes",
    "run intro": "Compare JPaxos and S-Paxos, in a minute",
    "dashboard": "Start sweeps, watch them and explore results, in a browser",
    "submit": "Run a suite, or the reproduction, on a Ray cluster",
    "advise": "Recommend a design for your hosts",
    "playground": "Step through the protocols message by message",
    "check": "Test the protocols by deterministic simulation",
}

_EXTENSIONS: dict[str, Extensions[Any]] = {
    "Protocols": PROTOCOLS,
    "Real systems": SYSTEMS,
    "Services": SERVICES,
}

_Tables = dict[str, dict[str, str]]
"""The description of each name, by table title."""


def show(*, everything: bool = False) -> None:
    """Print an overview of commands and names, or with `everything` a description of each name."""
    tables = _all_descriptions() if everything else _overview()
    console = Terminal()
    for title, descriptions in tables.items():
        table = titled_table(title, Column(no_wrap=True), "", show_header=False, box=None)
        for name, description in descriptions.items():
            table.add_row(name, Text(description))
        if descriptions:
            console.print(table)


def show_settings() -> None:
    """Print each setting that users choose, with its default, its meaning and its values."""
    console = Terminal(highlight=False)
    for key in sorted(KINDS):
        default = format_value(getattr(RunConfig(), key))
        _print_definition(
            console, f"{key} = {default}", f"{DECLARED[key].description}\n{describe_type(key)}"
        )


def show_columns() -> None:
    """Print the tables of a result folder, and each column with its unit and its meaning."""
    from experiments.schema.columns import described_tables  # noqa: PLC0415 # It imports pandas.

    console = Terminal(highlight=False)
    for name, table in described_tables().items():
        console.rule(f"Table {name}")
        console.print(table.about, end="\n\n")
        for names, column in table.columns.items():
            details = "; ".join(filter(None, (column.unit, column.actors)))
            _print_definition(console, f"{names} ({details})" if details else names, column.meaning)


def _overview() -> _Tables:
    """Return the tables of the short list, which has the names but few descriptions."""
    in_this_folder: dict[str, str] = {}
    for extensions in _EXTENSIONS.values():
        in_this_folder |= _describe_users_extensions(extensions)
    first_commands = {f"paxoscope {step}": text for step, text in _FIRST_STEPS.items()}
    first_suites = {
        subject.title.lower(): ", ".join(subject.names) for subject in SUBJECTS if subject.names
    }
    built_in_by_kind = {
        kind.lower(): ", ".join(extensions.built_in()) for kind, extensions in _EXTENSIONS.items()
    }
    return {
        "Start here": first_commands,
        "Suites, for paxoscope run": first_suites,
        "For --set protocol= and service=": built_in_by_kind,
        "In this folder": in_this_folder,
        "More": {
            "paxoscope list --all": "Describe every suite, protocol and service",
            "paxoscope list settings": "Describe the settings (or: list columns)",
        },
    }


def _all_descriptions() -> _Tables:
    tables = {
        f"Suites: {subject}": {
            name: f"{summary} ({_size(name)})" for name, summary in suites.items()
        }
        for subject, suites in suites_by_subject().items()
    }
    for kind, extensions in _EXTENSIONS.items():
        tables[kind] = _describe_users_extensions(extensions) | _describe_built_in_extensions(
            extensions
        )
    return tables


def _print_definition(console: Terminal, term: str, meaning: str) -> None:
    console.print(term, style="bold")
    console.print(Padding.indent(meaning, 4))


def _size(name: str) -> str:
    suite = load_suite(name)
    runs = expand(suite)
    if suite.searches_peaks:  # Estimating the time of its peak searches would take too long.
        return f"{len(runs) // suite.runs_per_point} peaks"
    return f"{len(runs)} runs, about {format_duration(expected_s(runs))}"


def _describe_users_extensions(extensions: Extensions[Any]) -> dict[str, str]:
    """Describe the files in the current folder. They may be anyone's, so none is imported."""
    return {name: f"the {extensions.noun} in {name}.py" for name in extensions.in_current_folder()}


def _describe_built_in_extensions(extensions: Extensions[Any]) -> dict[str, str]:
    return {name: built_in.description for name, built_in in extensions.built_in().items()}
