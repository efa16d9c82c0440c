"""The page of commands, from the declarations of the command line."""

import re
from collections.abc import Iterator
from typing import Any

import typer

from docs.generator import source
from docs.generator.markdown import code, fence, prose, table
from experiments import errors
from experiments.cli.app import app

_ROOT = typer.main.get_command(app)


def page() -> Iterator[str]:
    """Yield an overview, the arguments and options of each command, and the exit codes."""
    commands = dict(_commands(_ROOT))
    yield "# Commands"
    yield "Run them as `paxoscope` or `python -m paxoscope`. `--help` prints the same options."
    links = {name: f"[`{name}`](#{name.replace(' ', '-')})" for name in commands}
    yield table(("command", "purpose"), ((links[n], prose(e.help)) for n, e in commands.items()))
    for name, command in commands.items():
        yield f"## `{name}`"
        yield prose(command.help)
        yield fence("text", " ".join(["paxoscope", name, *_usage(command)]))
        rows = ((code(_spelling(e)), _meaning(e)) for e in command.params)
        yield table(("argument or option", "meaning"), rows)
    yield "## Exit codes"
    codes = {value: name for name, value in vars(errors).items() if name.startswith("EXIT_")}
    meanings = {value: source.find(errors.__name__, name).doc for value, name in codes.items()}
    meanings = {0: "Success."} | meanings
    yield table(("code", "meaning"), ((str(each), prose(meanings[each])) for each in meanings))


def _commands(group: Any, prefix: str = "") -> Iterator[tuple[str, Any]]:
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from _commands(command, f"{name} ")
        else:
            yield prefix + name, command


def _is_argument(parameter: Any) -> bool:
    return bool(parameter.param_type_name == "argument")


def _usage(command: Any) -> Iterator[str]:
    for each in command.params:
        if each.required:
            yield _spelling(each)
        elif _is_argument(each):
            yield f"[{_spelling(each)}]"
    if any(not (each.required or _is_argument(each)) for each in command.params):
        yield "[OPTIONS]"


def _spelling(parameter: Any) -> str:
    """Return how an argument or an option is written."""
    in_help, _ = parameter.get_help_record(typer.Context(_ROOT))
    choices = re.search(r"\w+(\|\w+)+", in_help)
    value = choices[0] if choices else parameter.metavar
    if _is_argument(parameter):
        return str(value or parameter.name.upper())
    flags = " / ".join([*parameter.opts, *parameter.secondary_opts])
    return flags if parameter.is_flag else f"{flags} {value}"


def _meaning(parameter: Any) -> str:
    low, high = parameter.min, parameter.max
    sentences = [prose(parameter.help), _default(parameter)]
    if low is not None:
        sentences.append(f"At least {low:,g}." if high is None else f"From {low:,g} to {high:,g}.")
    if parameter.envvar:
        sentences.append(f"The environment variable `{parameter.envvar}` can set it.")
    return " ".join(filter(None, sentences))


def _default(parameter: Any) -> str:
    default = parameter.default
    if parameter.required or default is None or default is False or default == "":
        return ""
    return f"Default: `{parameter.opts[0] if default is True else default}`."
