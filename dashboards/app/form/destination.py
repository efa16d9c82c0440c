"""Chooses the result folder of a sweep from the form, directly below the *root*.

A sweep may continue an existing folder if it still has all the points of that folder's suite. So it
can add repeats or values, but never mixes its runs with runs of other settings.
"""

import itertools
import os
import re
import unicodedata
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from dashboards.app.form import link_rate, origins
from dashboards.app.form.origins import Origin
from experiments.errors import InputError
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.preparation import survey_to_continue
from experiments.runner.search.peak_settings import TUNED
from experiments.schema.validity import OK
from experiments.storage import RUNS_FILE, store, trash
from experiments.suite import AUTO, Suite, built_in_suites
from experiments.suite.defaults import defaults_with
from experiments.suite.definition import Survey
from experiments.suite.derived import DERIVED
from experiments.suite.lengths import BINNED
from experiments.suite.links import DOWNLINK
from experiments.suite.run_config import PLANNABLE, Value

NAME_LENGTH_MAX = 60

_PLAIN_NAME = re.compile(rf"\w(?:[\w .-]{{0,{NAME_LENGTH_MAX - 2}}}\w)?")


class Destination(NamedTuple):
    """The folder of a sweep."""

    folder: str
    suite_name: str
    """The suite's name in that folder. Stored run ids depend on it."""
    finished_ids: frozenset[str] = frozenset()
    """The runs that the folder has already."""
    continued: Path | None = None
    """The folder's path, if the sweep continues an existing one."""
    survey: Survey | None = None
    """The survey of a continued folder. Its runs depend on it."""
    description: str = ""
    """The description of a continued folder's suite."""


def is_plain_name(name: str) -> bool:
    """Return whether a name can only mean a visible folder directly below the root."""
    return bool(_PLAIN_NAME.fullmatch(name[:1] + _with_marks_as_letters(name[1:])))


def _with_marks_as_letters(text: str) -> str:
    """Replace each combining mark, such as a Hindi vowel sign, with a letter."""
    return "".join("a" if unicodedata.category(each)[0] == "M" else each for each in text)


def choose(name: str, suite: Suite, root: Path, reserved: Collection[str] = ()) -> Destination:
    """Return the folder of this name for a suite. Raise InputError if the suite must not use it.

    A new folder cannot take a built-in suite's name. `reserved` names belong to other commands.
    """
    if not is_plain_name(name):
        raise InputError(
            f"must have at most {NAME_LENGTH_MAX} letters, digits, spaces, dots or hyphens, "
            "and begin and end with a letter or a digit"
        )
    folder = root / name
    if name not in reserved and not folder.is_symlink():
        with suppress(InputError):
            former = origins.stored(folder, name).suite
            if extends(suite, former) and not store.other_code(folder):
                kept = survey_to_continue(folder, with_defaults(suite)), former.description
                return Destination(name, former.name, _finished_ids(folder), folder, *kept)
    is_of_other_suite = name in built_in_suites() and not has_same_points(
        origins.built_in(name).suite, suite
    )
    if name in reserved or is_of_other_suite:
        raise InputError(f"{name} is reserved for a built-in suite; choose another name")
    if _is_free(folder):
        return Destination(name, name)
    if os.path.isfile(folder / RUNS_FILE):
        if code := store.other_code(folder):
            raise InputError(f"{name} holds runs of {code.name}; choose another name")
        raise InputError(
            f"{name} holds other settings; keep all its values, or choose another name"
        )
    raise InputError(f"the folder {name} is not empty; choose another name")


def free_name(origin: Origin, suite: Suite, root: Path) -> str:
    """Return the name of a new folder for a suite that was made from `origin`."""
    if origin.kind == "suite" and suite == origins.built_in(origin.name).suite:
        stem = origin.name
    else:
        words = re.finditer(r"\w+", _with_marks_as_letters(origin.name))
        stem = "-".join(origin.name[slice(*word.span())] for word in words)[
            : NAME_LENGTH_MAX - 10
        ].strip("-")
        stem = re.sub(r"-\d{1,2}$", "", stem) or origins.EXAMPLE.name
        if origin.kind != "folder" or stem in built_in_suites():
            stem = f"my-{stem}"
    return numbered_name(stem, root)


def numbered_name(stem: str, root: Path) -> str:
    """Return the name of a new folder: `stem`, with a number if that is taken."""
    names = itertools.chain([stem], (f"{stem}-{number}" for number in itertools.count(2)))
    # A deleted sweep keeps its name, so that its links never show another one.
    deleted = {each.name for each in trash.contents(root)}
    return next(name for name in names if name not in deleted and _is_free(root / name))


def has_same_points(suite: Suite, other: Suite) -> bool:
    """Return whether two suites differ at most in their names, descriptions and repeats."""
    return extends(suite, other) and extends(other, suite)


def extends(suite: Suite, former: Suite) -> bool:
    """Return whether a suite has all the points of a former one, whose values are not checked."""
    if (suite.peak, suite.load) != (former.peak, former.load):
        return False
    values, former_values = _values_by_key(suite), _values_by_key(former)
    if link_rate.rates_of(suite) and link_rate.rates_of(former):  # The uplinks say it all.
        del values[DOWNLINK], former_values[DOWNLINK]
    for key in values.keys() - former_values.keys():  # A default is a value like any other.
        former_values[key] = _defaults(former, key)
    for key in former_values.keys() - values.keys():
        values[key] = _defaults(suite, key)
    if bool(suite.cases) != bool(former.cases):
        return False
    has_cases = all(suite.cases.get(name) == case for name, case in former.cases.items())
    return has_cases and all(former_values[key] <= values[key] for key in values)


def _defaults(suite: Suite, key: str) -> set[Value]:
    """Return the values of a setting that a suite leaves out; `AUTO` if Paxoscope chooses them."""
    is_searched = suite.searches_peaks and key in TUNED
    if is_searched or key in (*PLANNABLE, *DERIVED, *BINNED, *_chosen_settings(suite)):
        return {AUTO}
    return {defaults_with(given).get(key, AUTO) for _, given in suite.given()}


def _chosen_settings(suite: Suite) -> list[str]:
    chosen = with_defaults(suite).chosen
    return chosen.settings if chosen else []


def _values_by_key(suite: Suite) -> dict[str, set[Value]]:
    in_base = {key: {value} for key, value in suite.base.items()}
    return in_base | {key: set(values) for key, values in suite.axes.items()}


def _is_free(folder: Path) -> bool:
    """Return whether the path is unused or an empty folder."""
    if not os.path.lexists(folder):
        return True
    with suppress(OSError):
        return not folder.is_symlink() and not any(folder.iterdir())
    return False


def _finished_ids(folder: Path) -> frozenset[str]:
    if not os.path.isfile(folder / RUNS_FILE):
        return frozenset()
    runs = store.all_runs(folder)
    return frozenset(runs.loc[runs["outcome"] == OK, "run_id"])
