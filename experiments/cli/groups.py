"""Typer command groups that show help, and turn errors into one line and an exit code."""

import sys
from collections import Counter
from typing import Any, NoReturn

import typer
from typer.core import TyperGroup

from experiments import errors
from experiments.cli.options import note
from experiments.signals import signals_as_exceptions
from experiments.terminal import Terminal


class Group(TyperGroup):
    """A group of commands."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Show the help if no command is given, and show no type such as `<bool>` after flags."""
        for command in (self, *self.commands.values()):
            for parameter in command.get_params(ctx):
                if getattr(parameter, "is_flag", False):
                    parameter.metavar = ""
        return super().parse_args(ctx, args or ["--help"])

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the command, and note each option that takes one value but is given several."""
        name, command, arguments = super().resolve_command(ctx, args)
        if command is not None:
            for option in _repeated_options(command, arguments):
                note(f"{option} is given more than once, and only the last one counts")
        return name, command, arguments


class RootGroup(Group):
    """The group of all commands. It prints each error as one line, without a stack trace."""

    def main(self, *args: Any, **kwargs: Any) -> NoReturn:
        """Run the command line, and report invalid input."""
        try:
            # Outside of standalone mode, Typer raises errors and returns the result of the command.
            kwargs["standalone_mode"] = False
            sys.exit(super().main(*args, **kwargs))
        except errors.ArgumentError as error:
            exit_with_error(f"--{error.name} {errors.brief(str(error.value))}: {error.reason}")
        except errors.InputError as error:
            exit_with_error(error)
        except OSError as error:  # For example, from a file that the user named.
            where = f"{errors.brief(str(error.filename))}: " if error.filename else ""
            exit_with_error(f"{where}{error.strerror or error}")
        except typer.TyperException as error:
            exit_with_error(errors.brief(error.format_message()) + _hint_about_set_option(error))

    def invoke(self, ctx: Any) -> Any:
        """Run a command, and report why it ended early."""
        try:
            with signals_as_exceptions():
                return super().invoke(ctx)
        except errors.WorkerLost as loss:
            exit_with_error(f"aborted: {loss}", loss.exit_code)
        except errors.RunFailed as failure:
            exit_with_error(f"no run can start: {failure}", failure.exit_code)
        except (errors.ConnectionFailed, errors.ExportFailed) as failure:
            exit_with_error(failure, failure.exit_code)
        except errors.Terminated as interruption:
            exit_with_error("; ".join(["terminated", *interruption.args]), interruption.exit_code)
        except KeyboardInterrupt as interruption:
            exit_with_error("; ".join(["interrupted", *interruption.args]), errors.EXIT_INTERRUPTED)


def _repeated_options(command: Any, arguments: list[str]) -> list[str]:
    """Return the options for which Typer will drop a value. Typer reports errors later."""
    context = typer.Context(command, resilient_parsing=True, **command.context_settings)
    _, _, parameters = command.make_parser(context).parse_args(list(arguments))
    repeated = (parameter for parameter, count in Counter(parameters).items() if count > 1)
    return [
        " or ".join([*option.opts, *option.secondary_opts])
        for option in repeated
        if not option.multiple and (option.secondary_opts or not option.is_flag)
    ]


def exit_with_error(line: object, code: int = errors.EXIT_USAGE) -> NoReturn:
    """Print a line to standard error, and end the process."""
    # Unlike typer, this respects NO_COLOR.
    console = Terminal(stderr=True, highlight=False, soft_wrap=True)
    console.print(f"paxoscope: {line}", style="red")
    sys.exit(code)


def _hint_about_set_option(error: typer.TyperException) -> str:
    """Return a hint if something unknown may be a setting, as in `run demo --clients 5`."""
    command = getattr(error, "cmd", None)  # Only usage errors know their command.
    has_set_option = any(option.name == "settings" for option in getattr(command, "params", ()))
    # Typer exports no types for these errors, so only its wording tells them apart.
    is_unknown = error.format_message().startswith(("No such option", "Got unexpected extra"))
    if is_unknown and has_set_option:
        return "; to change a setting, write --set KEY=VALUE"
    return ""
