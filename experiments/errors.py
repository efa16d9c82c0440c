"""Errors that users see as one line without a stack trace, and the exit codes."""

import reprlib
from collections.abc import Iterator
from contextlib import contextmanager

EXIT_FAILED = 1
"""A run failed or violated safety, a result became worse, or a cluster does not answer."""
EXIT_USAGE = 2
"""The input is invalid, or the port of a server is in use."""
EXIT_UNDECIDED = 3
"""`judge` was inconclusive."""
EXIT_INTERRUPTED = 130
"""Ctrl-C stopped the command."""
EXIT_TERMINATED = 143
"""SIGTERM stopped the command, or its terminal was closed."""

_LINE_MAX = 300
_INPUT_ERROR_MAX = 1000
"""Leaves room for a path, a value and a list of the valid values."""

_SHORT = reprlib.Repr()
_SHORT.maxstring = _SHORT.maxother = 160
_SHORT.maxlist = _SHORT.maxtuple = 12
_SHORT.maxlevel = 2


SUDO_PAXOSCOPE = 'sudo "$(which paxoscope)"'
"""Runs Paxoscope as root. sudo's own PATH (`secure_path`) lacks the virtual environment."""


def brief(message: str, length_max: int = _LINE_MAX) -> str:
    """Elide the middle of a long message. Some errors quote a whole batch."""
    if len(message) <= length_max:
        return message
    return f"{message[: length_max // 2]} … {message[-length_max // 2 :]}"


def quoted(value: object) -> str:
    """Return the `repr` of a user's value for an error message: on one line, and shortened."""
    return brief(" ".join(_SHORT.repr(value).splitlines()))


class OneLine(BaseException):
    """The base of errors that notebooks and programs show as one line, without a stack trace."""

    exit_code = EXIT_FAILED
    """The exit code of a program that does not catch the error."""

    def _render_traceback_(self) -> list[str]:
        """Return what IPython shows in place of a stack trace."""
        return [f"{type(self).__name__}: {self}"]


class InputError(OneLine, ValueError):
    """An argument, a setting or a file is invalid.

    The message names the input, and says what is expected.
    """

    exit_code = EXIT_USAGE

    def __str__(self) -> str:
        return "\n".join(brief(line, _INPUT_ERROR_MAX) for line in super().__str__().split("\n"))


class NotOnHeadError(InputError):
    """A cluster's head does not know a job or a file. It forgets all jobs when it restarts."""


class ArgumentError(InputError):
    """A function argument is invalid.

    The attributes `name` and `value` identify the argument, and `reason` says what is wrong with
    it. The command line reports the error under the name of the corresponding option.
    """

    def __init__(self, name: str, value: object, reason: str) -> None:
        super().__init__(name, value, reason)
        self.name, self.value, self.reason = name, value, reason

    def __str__(self) -> str:
        return f"{self.name} = {quoted(self.value)}: {self.reason}"


class ConnectionFailed(OneLine, Exception):  # noqa: N818 # The world's state, not an error of the program.
    """A connection could not be opened or was lost; the message says where and why."""


class RunFailed(OneLine, Exception):  # noqa: N818 # Part of a sweep's life, not an error of the program.
    """A run failed, or none can start; the message says why."""


class WorkerLost(RunFailed):
    """A worker process or machine died.

    `paxoscope.check` tries again, and raises this only if the same cases are lost three times.
    """


class ExportFailed(OneLine, Exception):  # noqa: N818 # Named like the other failures.
    """A bug has prevented a report or an export. The runs are saved."""


class Interrupted(OneLine, KeyboardInterrupt):
    """The user has stopped the work; the message says what is saved and how to continue."""

    exit_code = EXIT_INTERRUPTED


class Terminated(Interrupted):
    """This process received SIGTERM, or SIGHUP from a closed terminal."""

    exit_code = EXIT_TERMINATED


@contextmanager
def exporting(what: str) -> Iterator[None]:
    """Report a failure to write `what` in one line, which says that the runs are saved."""
    outcome = f"{what} was not written, but the runs are saved"
    try:
        yield
    except OneLine:
        raise
    except OSError as error:
        reason = f"{error.strerror or error}; {outcome}"
        raise OSError(error.errno, reason, error.filename) from error
    except Exception as error:
        cause = brief(" ".join(f"{type(error).__name__}: {error}".split()))
        raise ExportFailed(f"{outcome}; this is a bug in Paxoscope ({cause})") from error
