"""`paxoscope list`: print the suites, protocols and services that can be run."""

from typing import Any

from rich.table import Column
from rich.text import Text

from actors.plugins.extensions import Extensions
from actors.protocols.registry import PROTOCOLS
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from experiments.runner.time_estimate import expected_s, format_duration
from experiments.suite import expand, load_suite, shipped_suites
from experiments.suite.definition import split_description
from experiments.terminal import Terminal, titled_table


def show() -> None:
    """Print each by name, with a description in one line."""
    console, suites = Terminal(), {}
    for name in shipped_suites():
        runs = expand(suite := load_suite(name))
        # The time of a search is known only after its first guess, which takes too long here.
        size = f"{len(runs) // suite.runs_per_point} peaks"
        if not suite.peak:
            size = f"{len(runs)} runs, about {format_duration(expected_s(runs))}"
        suites[name] = f"{split_description(suite.description)[0]} ({size})"
    for title, descriptions in {
        "Suites": suites,
        "Protocols": _descriptions(PROTOCOLS),
        "Real systems": _descriptions(SYSTEMS),
        "Services": _descriptions(SERVICES),
    }.items():
        table = titled_table(title, Column(no_wrap=True), "", show_header=False, box=None)
        for name, description in descriptions.items():
            table.add_row(name, Text(description))
        console.print(table)


def _descriptions(extensions: Extensions[Any]) -> dict[str, str]:
    """Return descriptions by name. Files in the current folder come first, also invalid ones."""
    own = {}
    for name in extensions.in_current_folder():
        try:
            own[name] = f"{extensions.find(name).description} ({name}.py)"
        except LookupError as error:
            own[name] = str(error)
    shipped = {name: each.description for name, each in extensions.shipped().items()}
    return own | shipped
