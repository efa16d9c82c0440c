"""The public interface of Paxoscope.

Its code is in the packages `actors`, `dashboards` and `experiments`. The folder of a user's program
may have others of these names. Once this module is imported, the names lead to those of Paxoscope.
"""

import sys
from collections.abc import Iterable, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from os import PathLike
from pathlib import Path
from traceback import walk_tb
from types import TracebackType
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    import pandas as pd

    from dashboards.report.results import Results
    from experiments.cli.check import Findings

_PACKAGES = ("actors", "dashboards", "experiments")
_ROOT = Path(__file__).resolve().parent


class _OwnPackages:
    """Finds the packages of Paxoscope before any others of the same names."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, _: object = None) -> ModuleSpec | None:
        package = name.partition(".")[0]
        if package not in _PACKAGES:
            return None
        found = PathFinder.find_spec(name, path or [str(_ROOT)])
        if found is None:
            _refuse_other(package, PathFinder.find_spec(package))
        return found


def _refuse_other(package: str, found: ModuleSpec | None) -> None:
    """Raise ImportError if another package or module was found in place of that of Paxoscope."""
    if found is None:
        return
    folders = found.submodule_search_locations
    place = Path(next(iter(folders)) if folders else str(found.origin)).resolve()
    if place != _ROOT / package:
        reason = f"{place} has the name of a package of Paxoscope. Rename it to use both."
        raise ImportError(reason, name=package, path=str(place))


for _name in _PACKAGES:
    if _name in sys.modules:
        _refuse_other(_name, sys.modules[_name].__spec__)
sys.meta_path.insert(0, _OwnPackages)

from experiments import __version__, errors  # noqa: E402 # Found by the lines above.

__all__ = ["__version__", "check", "load", "measurements", "run", "runs"]

_show_other = sys.excepthook


def _show_uncaught(
    kind: type[BaseException], error: BaseException, stack: TracebackType | None
) -> None:
    """End a program that does not catch an error of Paxoscope with one line and its exit code."""
    if not isinstance(error, errors.OneLine):
        _show_other(kind, error, stack)
        return
    from experiments.terminal import visible  # noqa: PLC0415 # Takes a tenth of a second.

    places = [
        f"{frame.f_code.co_filename}:{line}: "
        for frame, line in walk_tb(stack)
        if frame.f_globals.get("__name__") == "__main__"
    ]
    print(visible(f"{''.join(places[-1:])}{str(error) or kind.__name__}"), file=sys.stderr)
    if not hasattr(sys, "ps1"):  # Python's prompt stays open.
        raise SystemExit(error.exit_code)


sys.excepthook = _show_uncaught


def run(
    suite: str | PathLike[str],
    /,
    *,
    out: str | PathLike[str] | None = None,
    address: str | None = None,
    parallel: int | None = None,
    **settings: object,
) -> "Results":
    """Run a suite, except what is finished already, and return its results.

    `suite` is the name of a shipped suite, or the path of a TOML file. `settings` are any settings
    of it, such as `backend="simulation"`. A list measures each of its values: `clients=[3, 500]`.
    `peak=True` finds the peak of each protocol, and chooses all settings that are not given.

    `out` is the folder of the results, by default `results/<suite>`. `address` is that of a Ray
    cluster, by default this machine. At most `parallel` simulated runs run at the same time.

    Raise ValueError if something is invalid. After Ctrl-C, all finished runs are saved.
    """
    from dashboards.report.results import Results  # noqa: PLC0415 # Takes a second.
    from experiments.cli import run as command  # noqa: PLC0415 # As above.

    ended = command.from_program(suite, settings, out=out, address=address, parallel=parallel)
    return Results(ended.folder, ended.runs)


def check(
    *protocols: str | PathLike[str],
    seeds: int | Iterable[int] = range(1, 501),
    replicas: int | Iterable[int] = (),
    faults: str = "all",
    address: str | None = None,
) -> "Findings":
    """Test protocols under simulated faults; return the number of `cases`, and the `failures`.

    It ends after 20 failures.

    Each of `protocols` is a name, or the file of a protocol of your own; by default all that ship.
    `replicas` are 3, 5 and 7 in turn, unless given. `faults` is one of the scenarios that
    `paxoscope check --help` lists. `address` is that of a Ray cluster, by default this machine.

    Raise ValueError if something is invalid.
    """
    from experiments.cli import check as command  # noqa: PLC0415 # Takes half a second.

    return command.from_program(protocols, replicas, seeds, faults, address)


def load(folder: str | PathLike[str]) -> "Results":
    """Return all results of a folder.

    Raise ValueError if it has none, or if they cannot be read.
    """
    from dashboards.report.results import Results  # noqa: PLC0415 # Takes a second.

    return Results(Path(folder), runs(folder))


def runs(folder: str | PathLike[str]) -> "pd.DataFrame":
    """Return the table of runs of a result folder, one row for each run.

    Raise ValueError if the folder has no results, or if they cannot be read.
    """
    from experiments.results import store  # noqa: PLC0415 # Takes half a second.

    return store.runs(Path(folder))


def measurements(
    folder: str | PathLike[str],
    table: Literal["timeline", "latency", "service", "counters", "events"],
    run_ids: Iterable[str] | None = None,
) -> "pd.DataFrame":
    """Return a table over time of all runs of a result folder, or of those with `run_ids`.

    Raise ValueError if it cannot be read.
    """
    from experiments.results import store  # noqa: PLC0415 # As above.

    if table not in store.TABLES:
        raise ValueError(f"no table {table!r}: there are {', '.join(store.TABLES)}")
    read = getattr(store, table)
    found: pd.DataFrame = read(Path(folder), run_ids)
    return found


def main() -> None:
    """Run the command `paxoscope`, and end the process."""
    from experiments.__main__ import main as run  # noqa: PLC0415 # It handles signals first.

    run()


if __name__ == "__main__":
    main()
