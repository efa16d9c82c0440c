"""Parses a `paxoscope` command line."""

from typing import Any

import typer

from experiments.cli.app import app

ROOT_COMMAND: Any = typer.main.get_command(app)


def parse(arguments: list[str]) -> dict[str, Any]:
    """Return the parameters of a command, without running it."""
    command = ROOT_COMMAND
    while hasattr(command, "commands"):
        name, *arguments = arguments
        command = command.commands[name]
    return command.make_context(name, arguments).params
