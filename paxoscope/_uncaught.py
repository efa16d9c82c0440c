"""Reports an uncaught Paxoscope error in one line."""

import sys
from types import TracebackType

from experiments import errors

_previous_hook = sys.excepthook


def _show_uncaught(
    kind: type[BaseException], error: BaseException, stack: TracebackType | None
) -> None:
    """Report an uncaught Paxoscope error in one line, and exit with its exit code."""
    if not isinstance(error, errors.OneLine):
        _previous_hook(kind, error, stack)
        return
    from traceback import walk_tb  # noqa: PLC0415 # At the start, it may find a user's token.py.

    from experiments.terminal import visible  # noqa: PLC0415 # Takes a tenth of a second.

    places = [
        f"{frame.f_code.co_filename}:{line}: "
        for frame, line in walk_tb(stack)
        if frame.f_globals.get("__name__") == "__main__"
    ]
    place = places[-1] if places else ""  # The line of the user's program that has called us.
    print(visible(place + (str(error) or kind.__name__)), file=sys.stderr)
    is_interactive = hasattr(sys, "ps1")
    if not is_interactive:
        raise SystemExit(error.exit_code)


sys.excepthook = _show_uncaught
