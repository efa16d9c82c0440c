"""The entry point of `paxoscope` and of `python -m experiments`.

It handles signals before it imports anything slow, so that Ctrl-C never shows a stack trace.
"""

import gc
import os

from experiments.search_path import search_current_folder_last

GC_OBJECTS = 50_000
"""New objects between two garbage collections. With Python's 700, imports take a fifth longer."""


def main() -> None:
    """Run the `paxoscope` command with the arguments in `sys.argv`, then exit."""
    search_current_folder_last()
    import signal  # noqa: PLC0415 # A user's signal.py can no longer shadow it.

    for number in (signal.SIGINT, signal.SIGTERM):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, _exit)
    gc.set_threshold(GC_OBJECTS)
    from experiments.cli import app  # noqa: PLC0415 # See above.

    try:
        app.main()
    finally:
        gc.freeze()  # Otherwise Python ends by collecting all modules, which takes 0.4 s.


def _exit(number: int, _: object) -> None:
    """End the process at once, with the exit code that a shell reports for this signal."""
    os._exit(128 + number)  # An exception might get lost in the middle of an import.


if __name__ == "__main__":
    main()
