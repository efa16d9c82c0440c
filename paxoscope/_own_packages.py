"""Makes sure that `actors`, `dashboards` and `experiments` are imported from Paxoscope.

The folder of a user's program may have other packages or modules of these names. Importing this
module installs a finder that prefers ours.
"""

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path

_PACKAGES = ("actors", "dashboards", "experiments")
_ROOT = Path(__file__).resolve().parents[1]


class _OwnPackages:
    """Finds the packages of Paxoscope before any others of the same names."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, _: object = None) -> ModuleSpec | None:
        package = name.partition(".")[0]
        if package not in _PACKAGES:
            return None
        found = PathFinder.find_spec(name, path or [str(_ROOT)])
        if found is None:  # The user may mean a module of their own package. Say why that fails.
            _refuse_other(package, PathFinder.find_spec(package))
        return found


def _refuse_other(package: str, found: ModuleSpec | None) -> None:
    """Raise ImportError if another package or module shadows Paxoscope's."""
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
sys.meta_path.insert(sys.meta_path.index(PathFinder), _OwnPackages)
