"""Read and check suites, and expand them into runs.

A suite is a TOML file with `description`, `repeats`, `precision`, `repeats_max`, `peak`,
`loads_below_peak`, `p99_ms_max`, a table `base` of settings, a table `axes` with a list of values
for each swept setting, and `cases`: settings that belong together, by name.
Settings are the fields of `RunConfig`. All runs are checked before the first one starts.
"""

import codecs
import hashlib
import itertools
import math
import re
import shlex
import tomllib
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from types import MappingProxyType
from typing import Annotated, Any, NamedTuple, Self

import msgspec
import tomli_w
from msgspec import Meta
from msgspec.inspect import StrType
from msgspec.structs import replace

from actors.protocols.clients.regions import normal_form
from actors.spelling import did_you_mean, find_name, parse_number, plain
from experiments.errors import InputError
from experiments.run_config import (
    KINDS,
    SEEDS,
    WINDOW_ERROR_MAX,
    RunConfig,
    Value,
    can_end_early,
    check_setting,
    config_of,
    conflicts,
    digest_own_files,
    format_value,
    identity,
    implied,
    one_of,
    setting_unit,
)
from experiments.suite.cases import Cases, override

RUNS_MAX = 100_000

AUTO = "auto"
"""In place of a value: the default, or what the search for the peak chooses."""

DEFAULT_POINT_KEYS = ("protocol", "replicas", "clients")
"""The settings that describe a run if its suite sweeps none."""

SHOWN_CHOICES = (
    "client_actors", "window", "dissemination_window", "batch_bytes_max",
    "dissemination_batch_bytes_max", "protocol_options", "accept_to",
)  # fmt: skip
"""Of the settings that a search for the peak chooses beside the clients, those that shape it."""


class Suite(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A sweep: each combination of the values of `axes`, over `base`, for each of the `cases`."""

    name: str
    description: str = ""
    repeats: int = 1
    precision: float = 0.0
    """How far the 95% intervals of a point may reach from its medians, in percent; 0 = any width.

    Then `repeats` is the least number of runs of a point, and `repeats_max` the most.
    """
    repeats_max: int = 30
    peak: bool = False
    """Whether each point runs at its peak, for which all settings but those given are chosen."""
    loads_below_peak: int = 4
    """How many smaller numbers of clients are measured with the settings of each peak."""
    p99_ms_max: float = math.inf
    """The highest 99th percentile of the latency that `paxoscope tune` accepts."""
    base: dict[str, Value] = {}
    axes: dict[str, list[Value]] = {}
    cases: dict[str, dict[str, Value]] = {}

    def __post_init__(self) -> None:
        is_line = len(self.name.splitlines()) == 1 and "\0" not in self.name
        if self.name in (".", "..") or "/" in self.name or not is_line:
            raise ValueError("`name` must be one line of text without a slash")
        if 0 < self.precision < 1:
            raise ValueError("`precision` must be at least 1%: latencies have an error of 0.9%")

    @property
    def default_folder(self) -> Path:
        """The folder of its results, unless another is chosen."""
        return Path("results") / self.name

    @property
    def runs_per_point(self) -> int:
        """The number of runs that a point has at most."""
        return max(self.repeats, self.repeats_max) if self.precision else self.repeats

    @property
    def varying_settings(self) -> list[str]:
        """The names of the settings that distinguish its points."""
        return [*(["case"] if self.cases else []), *self.axes]

    def points(self) -> Iterator[RunConfig]:
        """Yield the configuration of each point; cases vary slowest, then the first axis."""
        return (point for point, _ in self.asked())

    def asked(self) -> Iterator[tuple[RunConfig, frozenset[str]]]:
        """Yield each point as the suite describes it, and the names of the settings given."""
        for case, settings_of_case in (self.cases or {"": {}}).items():
            axes = {key: self.axes[key] for key in self.axes if key not in settings_of_case}
            for values in itertools.product(*axes.values()):
                settings = self.base | dict(zip(axes, values, strict=True)) | settings_of_case
                config = msgspec.convert(implied(settings) | settings | {"case": case}, RunConfig)
                may_end_early = self.precision >= 100 * WINDOW_ERROR_MAX and can_end_early(config)
                if may_end_early and "run_length" not in settings:
                    config = replace(config, run_length="as_needed")
                own_files = digest_own_files(config)
                yield replace(config, own_files=own_files), frozenset(settings)

    def to_toml(self) -> str:
        """Return the suite as `load_suite` reads it."""
        return tomli_w.dumps(msgspec.to_builtins(self))

    @classmethod
    def from_toml(cls, text: str) -> Self:
        """Return the suite that `to_toml` wrote, maybe on another machine; raises ValueError.

        Its settings are not checked, since they may need files that are missing here.
        """
        return msgspec.convert(tomllib.loads(text), cls)


# --- Reading a suite ----------------------------------------------------------------------------


def shipped_suites() -> dict[str, Path]:
    """Return the path of each suite of this package, by name."""
    paths = Path(__file__).parent.with_name("suites").rglob("*.toml")
    return {path.stem: path for path in sorted(paths, key=lambda path: path.stem)}


def load_suite(path_or_name: str, overrides: Sequence[str] = ()) -> Suite:
    """Read a shipped suite by its name, or any suite by its path, and apply the overrides.

    An override is `key=value` with a TOML value or plain text; a list is swept. Raises InputError.
    """
    shipped = shipped_suites()
    path = shipped.get(path_or_name, Path(path_or_name))
    try:
        document = _read_toml(_decode(path.read_bytes()))
        suite = parse({"name": path.stem, **document}, overrides)
        _check_conflicts(suite)
    except FileNotFoundError as error:
        hint = f"{did_you_mean(path_or_name, shipped)}; `paxoscope list` shows the shipped suites"
        raise InputError(f"{path_or_name}: no such suite or file{hint}") from error
    except InputError as error:
        raise InputError(f"{path_or_name}: {error}") from error
    except (ValueError, RecursionError) as error:
        hint = "; text needs quotes" if str(error).startswith("Invalid value") else ""
        raise InputError(f"{path_or_name}: not valid TOML: {error}{hint}") from error
    return suite


def _decode(content: bytes) -> str:
    """Return the text of a file in UTF-8, or in the encoding that its byte-order mark names."""
    is_utf_16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        return content.decode("utf-16" if is_utf_16 else "utf-8-sig")
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise InputError(f"line {line} is not in UTF-8; save the file as UTF-8") from error


def _read_toml(text: str) -> dict[str, Any]:
    """Parse TOML, also with the quotes, spaces and line ends of other programs."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        typed = plain(_MARKDOWN_FENCE.sub("", text.replace("\r", "\n")))
        with suppress(tomllib.TOMLDecodeError):
            return tomllib.loads(typed)
        raise error from None


_MARKDOWN_FENCE = re.compile(r"^\s*```.*$", re.MULTILINE)


def parse(document: dict[str, Any], overrides: Sequence[str] = ()) -> Suite:
    """Return the suite with settings that are valid one by one; raises InputError."""
    parts = _read_parts(document)
    settings, cases = parts.pop("base") | parts.pop("axes"), parts.pop("cases")
    overridden, choices = set(), []
    for key, value in map(_parse_override, overrides):
        if key in parts:
            parts[key] = _part({key: value}, key)
        elif key == "case":
            choices.append(_as_list(value))
        else:
            settings[key] = value
            overridden.add(key)
    # A setting that is `AUTO` is not set, wherever the suite has it.
    unset = {key for key, value in settings.items() if value == AUTO and key in KINDS}
    settings, overridden = _without(unset, settings), overridden - unset
    cases = {name: _without(unset, case) for name, case in cases.items()}
    axes = {
        key: [check_setting(key, value) for value in values]
        for key, values in settings.items()
        if isinstance(values, list)
    }
    for key, values in axes.items():
        if len(set(values)) < max(1, len(values)):
            raise InputError(f"{key} = {values}: must be different values, at least one")
    base = {key: check_setting(key, value) for key, value in settings.items() if key not in axes}
    names, cases = override(cases, {key: (base | axes)[key] for key in overridden})
    for labels in choices:
        cases = _select_cases(cases, labels, names)
    cases = {
        name: {key: check_setting(key, value) for key, value in case.items()}
        for name, case in cases.items()
    }
    try:
        suite = Suite(**parts, base=base, axes=axes, cases=cases)
    except ValueError as error:
        raise InputError(str(error)) from error
    runs = suite.runs_per_point * math.prod(map(len, axes.values())) * max(1, len(cases))
    if runs > RUNS_MAX:
        raise InputError(f"makes {runs:,} runs; at most {RUNS_MAX:,} are allowed")
    return suite


def _without(keys: Collection[str], settings: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in settings.items() if key not in keys}


def _check_conflicts(suite: Suite) -> None:
    """Raise InputError for the first point with conflicting settings."""
    found = [(config, next(conflicts(config), None)) for config in suite.points()]
    valid = {config.case for config, _ in found} - {config.case for config, each in found if each}
    for config, conflict in found:
        if conflict is not None:
            key, right = conflict
            case = f"case {config.case!r}: " if config.case else ""
            another = shlex.quote(f"case={min(valid)}") if valid else ""
            hint = f"; to run another case alone, add --set {another}" if valid else ""
            raise InputError(f"{case}{key} = {getattr(config, key)!r}: {right}{hint}")


_PARTS: Mapping[str, tuple[Any, Any, str]] = MappingProxyType(
    {
        "name": (str, "", "text"),
        "description": (str, "", "text"),
        "repeats": (Annotated[int, Meta(ge=1, le=1000)], 1, "a whole number from 1 to 1,000"),
        "precision": (Annotated[float, Meta(ge=0, le=100)], 0.0, "a percentage from 0 to 100"),
        "repeats_max": (Annotated[int, Meta(ge=1, le=1000)], 30, "a whole number from 1 to 1,000"),
        "peak": (bool, False, "true or false"),
        "loads_below_peak": (Annotated[int, Meta(ge=0, le=100)], 4, "a whole number from 0 to 100"),
        "p99_ms_max": (Annotated[float, Meta(gt=0)], math.inf, "a positive number"),
        "base": (dict[str, Any], {}, "a table of settings"),
        "axes": (dict[str, Any], {}, "a table of settings"),
        "cases": (dict[str, dict[str, Any]], {}, "a table of settings for each name"),
    }
)
"""The parts of a suite: the type of each, its default, and what it must be."""


def _read_parts(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return all `_PARTS`; raise InputError if something is not where it belongs."""
    if unknown := next((key for key in document if key not in _PARTS), ""):
        is_setting = unknown in KINDS and unknown != "case"  # That means [cases].
        right = "belongs under [base]" if is_setting else one_of(unknown, _PARTS)
        raise InputError(f"{unknown}: {right}")
    parts = {key: _part(document, key) for key in _PARTS}
    for settings in (parts["base"], parts["axes"], *parts["cases"].values()):
        if misplaced := settings.keys() & _PARTS.keys():
            raise InputError(f"{min(misplaced)}: belongs at the top of the file, above [base]")
    for name, case in parts["cases"].items():
        for key, value in case.items():
            if isinstance(value, list):
                right = "must be one value; lists go under [axes]"
                raise InputError(f"case {name!r}: {key}: {right}")
    return parts


def _part(document: Mapping[str, Any], key: str) -> Any:
    kind, default, right = _PARTS[key]
    value = document.get(key, default)
    try:
        if isinstance(value, str) and kind is bool:
            return msgspec.convert(value.lower(), bool, strict=False)
        if isinstance(value, str) and right != "text":
            value = parse_number(value, setting_unit(key))
        return msgspec.convert(value, kind)
    except ValueError as error:
        raise InputError(f"{key} = {value!r}: must be {right}") from error


def _select_cases(cases: Cases, labels: Sequence[str], names: Mapping[str, str]) -> Cases:
    """Return some cases, by their names in the suite or by those that they have now."""
    known = dict.fromkeys([*names, *names.values()])
    found = [find_name(label, known) for label in labels]
    chosen = {names.get(name, name): name for name in found}
    for now, name in chosen.items():
        if now not in cases:
            raise InputError(f"case = {name!r}: {one_of(name, cases)}")
    return {name: case for name, case in cases.items() if name in chosen}


def _parse_override(text: str) -> tuple[str, Any]:
    key, equals, value = (part.strip() for part in text.partition("="))
    if not equals:
        raise InputError(f"--set {text!r}: must be key=value")
    return key, _parse_value(value, isinstance(KINDS.get(key, StrType()), StrType))


def _parse_value(text: str, is_text: bool) -> Any:
    """Read a value as TOML or without quotes, also in a list such as [jpaxos, spaxos]."""
    try:
        value = _read_toml(f"value = {text}")["value"]
    except (ValueError, RecursionError):
        value = None
    # In a setting with text, 100 and true are words.
    if is_text and not all(isinstance(each, str) for each in _as_list(value)):
        value = None
    if isinstance(value, str | int | float | list):
        return value
    if text.startswith("[") and text.endswith("]") and "[" not in text[1:]:
        return [_parse_value(item.strip(), is_text) for item in _COMMA.split(text[1:-1])]
    return text


_COMMA = re.compile(r",(?!\d{3}\b)")
"""Separates items, but not thousands."""


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


# --- Runs ---------------------------------------------------------------------------------------


class RunSpec(NamedTuple):
    """One run of a suite: a point of the sweep, and the number of its repeat, from 0."""

    run_id: str
    """Depends on the suite's name, the configuration, the user's files and the repeat."""
    config: RunConfig
    """The settings, with the seed of this run."""
    repeat: int
    earlier_ids: tuple[str, ...] = ()
    """The same with a fixed length, and also without the user's files, as in older results."""


def expand(suite: Suite) -> list[RunSpec]:
    """Return every run of `suite`, shuffled by its seed: a drifting machine favours no point."""
    runs = {run.run_id: run for point in suite.points() for run in repeats(suite, point)}
    seed = suite.base.get("seed", RunConfig().seed)
    return sorted(runs.values(), key=lambda run: _digest([seed, run.run_id]))


def repeats(suite: Suite, point: RunConfig) -> list[RunSpec]:
    """Return the runs of one point of `suite`.

    Repeat i of every point has the point's seed + i, so all protocols get the same randomness.
    """
    return [run_of(suite, point, repeat) for repeat in range(suite.runs_per_point)]


def run_of(suite: Suite, point: RunConfig, repeat: int = 0) -> RunSpec:
    """Return one repeat of a point of `suite`."""
    config = replace(point, seed=(point.seed + repeat) % SEEDS)
    # Longer runs, and those of unknown files, answer the same question.
    fixed = replace(config, run_length="fixed")
    alike = dict.fromkeys((config, fixed, replace(fixed, own_files="")))
    run_id, *earlier = (_digest([suite.name, identity(each), repeat]) for each in alike)
    return RunSpec(run_id, config, repeat, tuple(earlier))


def run_id_of(row: Mapping[str, Any]) -> str:
    """Return the id that the run of a row has today."""
    config = replace(config_of(row), regions=normal_form(row["regions"]))
    config = replace(config, own_files=row["own_digests"])
    return _digest([row["suite"], identity(config), row["repeat"]])


def _digest(identity: list[object]) -> str:
    """Return 12 hexadecimal digits that stay the same between processes and versions."""
    text = msgspec.json.encode(identity, order="sorted")
    return hashlib.blake2b(text, digest_size=6).hexdigest()


def describe_run(suite: Suite, run: RunSpec) -> str:
    """Return the settings that distinguish a run from the others of its suite."""
    of_all = "" if suite.precision else f" of {suite.repeats}"
    repeat = [f"repeat {run.repeat + 1}{of_all}"] if suite.runs_per_point > 1 else []
    is_trial = run.config.peak_role == "trial"
    point = describe_point(suite, run.config, with_choices=is_trial)
    return " ".join([point, *([] if is_trial else repeat)])


def describe_point(suite: Suite, point: RunConfig, *, with_choices: bool = False) -> str:
    """Return the settings that distinguish a point from the others of its suite.

    `with_choices` adds those of `SHOWN_CHOICES` that a search for the peak has changed.
    """
    keys = [*(suite.varying_settings or DEFAULT_POINT_KEYS), *(["clients"] if point.tuned else [])]
    if with_choices:
        keys += [key for key in point.tuned.split() if key in SHOWN_CHOICES and _is_set(point, key)]
    return " ".join(f"{key}={format_value(getattr(point, key))}" for key in dict.fromkeys(keys))


def _is_set(point: RunConfig, key: str) -> bool:
    return bool(getattr(point, key) != getattr(RunConfig(), key))
