"""The settings of one run, and the checks of their values and combinations.

The module has three parts:

1. `RunConfig` holds all settings. `identity` selects those from which the id of a run is computed.
2. `check_setting` reads one value as a user has written it, and returns its *normal form*: the one
   spelling that is stored, so that equal runs get equal ids.
3. `conflicts` finds values that are valid alone, but not together.
"""

import math
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Annotated, Any, Literal, cast

import msgspec
from msgspec import Meta
from msgspec.inspect import FloatType, IntType, LiteralType, Metadata, StructType, Type, type_info

from actors.cluster import node_selector
from actors.faults import schedule, validation
from actors.host_limits.profiles import DISKS, PROFILES
from actors.notation.quantities import Number
from actors.notation.spelling import UNITS, did_you_mean, find_name, plain
from actors.notation.text_files import SUITE
from actors.operating_system import expand_home
from actors.plugins.user_code import digest_file
from actors.protocols import traits
from actors.protocols.clients import regions
from actors.protocols.config import SCANNED_KEYS_MAX, WINDOW_MAX, Config, WorkloadConfig
from actors.protocols.execution.service import ReadableService
from actors.protocols.registry import PROTOCOLS, parse_options
from actors.protocols.speeds import parse_slow_hosts
from actors.protocols.traits import Label, Needs
from actors.protocols.traits import Trait as Trait  # noqa: PLC0414 # Dashboards import no actors.
from actors.runtime.metrics import BIN_S as BIN_S  # noqa: PLC0414 # As above.
from actors.services.registry import SERVICES
from actors.services.trace_file import largest_value
from actors.services.workloads import WORKLOADS
from actors.systems.registry import SYSTEMS, find_protocol, is_system, known_version, name_of
from actors.transport.codec import FrameDecoder
from experiments.errors import InputError, brief, quoted
from experiments.suite import profile_file, region_file, ycsb_file
from experiments.suite.foreign_lists import as_sweep
from experiments.suite.group_conflicts import group_conflicts
from experiments.suite.lengths import BINNED, is_whole_bins
from experiments.suite.slow_host_conflicts import slow_host_conflicts
from experiments.suite.synonyms import meant_setting
from experiments.suite.system_conflicts import system_conflicts

SEEDS = 1 << 63
"""The number of different seeds."""

Value = str | Annotated[int, Meta(ge=-SEEDS, le=SEEDS - 1)] | float | bool

RunLength = Literal["fixed", "as_needed", "until_steady"]

IMPLIED: Mapping[str, Mapping[str, Mapping[str, Value]]] = {
    "profile": PROFILES,
    "workload": WORKLOADS,
    "disk": DISKS,
}
"""The settings whose value is a name for several others, and what each of these names sets."""

NAMES = ("case", *IMPLIED)
"""Settings that stand for several others, the most general first."""

WINDOW_ERROR_MAX = 0.05
"""A measurement may end early if omitting any third changes its results by at most this share."""

QUOTA_CORES_MIN = 0.01
"""The smallest soft quota. An idle host's heartbeats and samples would use up a smaller one."""

ENVELOPE_BYTES = 4096
"""Space for headers in a frame, which holds the messages that leave together for one peer."""


class RunConfig(WorkloadConfig, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """All settings of one run: the system, its load, and the measurement window."""

    warmup_s: Annotated[
        float,
        Label("Warm-up"),
        Meta(ge=0, le=3600, description="time under load before the measurement window"),
        Trait.TUNED | Trait.THROTTLE | Trait.OPEN_LOOP,
    ] = 2.0
    duration_s: Annotated[
        float,
        Label("Duration"),
        Meta(ge=BIN_S, le=86_400, description="length of the measurement window"),
        Trait.TUNED | Trait.THROTTLE | Trait.OPEN_LOOP,
    ] = 5.0
    cooldown_s: Annotated[
        float,
        Label("Cool-down"),
        Meta(ge=0, le=3600, description="time under load after the measurement window"),
        Trait.TUNED | Trait.OPEN_LOOP,
    ] = 0.3
    run_length: Annotated[
        RunLength,
        Label("Run length"),
        Meta(
            description="use warmup_s and duration_s in full (fixed), as upper bounds (as_needed, "
            "the default with a precision of at least 5%), or not at all (until_steady, the "
            "default in the simulator if neither is set)"
        ),
        Trait.OPEN_LOOP,
    ] = "fixed"
    placement: Annotated[
        Literal["spread", "strict_spread"],
        Label("Placement"),
        Meta(description="place hosts on distinct nodes: if possible, or strictly"),
        Needs.RAY,
    ] = "spread"
    host_labels: Annotated[
        str,
        Label("Host labels"),
        Meta(description="node labels for hosts; separate hosts by ;"),
        Needs.RAY,
    ] = "paxoscope!=client_actor"
    client_labels: Annotated[
        str,
        Label("Client labels"),
        Meta(description="node labels for client actors"),
        Needs.RAY,
    ] = "paxoscope!=host"
    pairing: Annotated[
        Literal["in_turn", "duet"],
        Label("Pairing"),
        Meta(
            description="on Ray, run one at a time (in_turn), or the protocols of a point at the "
            "same time, with a node for each host (duet)"
        ),
        Needs.RAY,
    ] = "in_turn"
    case: Annotated[
        str, Label("Case", "{value}"), Meta(description="case name; set by [cases] only")
    ] = ""
    faults: Annotated[
        str,
        Label("Fault", "{value}"),
        Meta(description="fault schedule, such as 2 kill host leader; empty = none"),
    ] = ""
    backend: Annotated[
        Literal["ray", "simulation", "null_actor"],
        Label("Backend", "{value}"),
        Meta(
            description="Ray actors (ray), the deterministic simulator (simulation), or calls to "
            "an empty Ray actor, as a baseline (null_actor)"
        ),
    ] = "ray"
    own_files: Annotated[
        str,
        Label("Code", "{value}"),
        Meta(description="digests of your own protocol, service and trace; set by Paxoscope"),
    ] = ""
    tuned: Annotated[
        str,
        Label("Settings", "{value}"),
        Meta(description="settings that the peak search chose; set by Paxoscope"),
    ] = ""
    planned: Annotated[
        str,
        Label("Automatic settings"),
        Meta(
            description="windows and client pool that were chosen automatically; set by Paxoscope"
        ),
    ] = ""
    fitted: Annotated[
        str,
        Label("Fitted settings"),
        Meta(
            description="open settings that were fitted to the load or the faults, each with the "
            "value that it replaced; set by Paxoscope"
        ),
    ] = ""
    peak_role: Annotated[
        Literal["", "trial", "below", "at", "rate"],
        Label("Role in the peak search"),
        Meta(
            description="trial of a peak search, client count below or at the peak, or request "
            "rate of load = auto; set by Paxoscope"
        ),
    ] = ""

    @property
    def has_real_hosts(self) -> bool:
        """Whether its hosts are real processes, without any modelled limit."""
        return self.backend != "simulation" and not self.is_modelled

    @property
    def load_s(self) -> float:
        """Time that the clients run, in seconds."""
        return self.warmup_s + self.duration_s + self.cooldown_s

    def fault_schedule(self) -> schedule.FaultSchedule | None:
        """Return the faults of a run, from its measurement window on, or None."""
        if not self.faults:
            return None
        events = schedule.parse(self.faults)
        return schedule.FaultSchedule(
            events, window_s=self.duration_s, replicas=self.replicas, seed=self.seed
        )

    def workload_config(self) -> WorkloadConfig:
        """Return the settings that the actors need."""
        return WorkloadConfig(
            **{key: getattr(self, key) for key in WorkloadConfig.__struct_fields__}
        )


SYSTEM_SETTINGS = Config.__struct_fields__
"""The settings of hosts and protocols, as opposed to the load and the measurement."""

SET_BY_PAXOSCOPE = ("own_files", "tuned", "planned", "fitted", "peak_role")
"""Settings that identify a run, but that no user chooses."""

WINDOWS = ("window", "dissemination_window")
"""The settings that are planned for each run, unless its suite sets them."""

PLANNABLE = (*WINDOWS, "clients")
"""The settings that `planned` may name. Only an open loop has its clients planned, as a pool."""

UNPLANNED_WINDOWS: Mapping[str, Value] = dict.fromkeys(WINDOWS, 2)
"""The windows of a suite whose numbers must not change with the planner."""

DECLARED = traits.declared(RunConfig)
"""The traits and the texts of each setting."""


def settings_with(trait: Trait) -> tuple[str, ...]:
    """Return the names of the settings that have a trait, or any of several."""
    return traits.settings_with(trait, RunConfig)


THROTTLES = settings_with(Trait.THROTTLE)
"""The settings that can keep a run, or a search, from reaching the peak."""


def config_of(row: Mapping[Any, Any]) -> RunConfig:
    """Return the settings of a run, given its row."""
    return RunConfig(**{key: row[key] for key in RunConfig.__struct_fields__})


def implied(settings: Mapping[str, object]) -> dict[str, Value]:
    """Return the settings that a given `profile`, `workload` and `disk` stand for.

    Raise KeyError if one of these has an unknown name.
    """
    implied_settings: dict[str, Value] = {}
    for key in IMPLIED:
        if key in settings:
            implied_settings.update(_implied_by(key, str(settings[key])))
    return implied_settings


def _implied_by(key: str, name: str) -> Mapping[str, Value]:
    if key == "workload":
        return ycsb_file.settings_of(name)
    if key == "profile":
        return profile_file.Profile.of(name).limits
    return IMPLIED[key][name]


def identity(config: RunConfig) -> dict[str, object]:
    """Return the settings that identify a run.

    A trace counts by its content, wherever it is. A planned window counts as planned, whatever its
    value, because pilots choose it only when the run starts.
    """
    settings = msgspec.structs.asdict(config) | dict.fromkeys(config.planned.split())
    if config.own_files:  # This has the digest of the trace, so the path of the trace can go.
        settings.pop("kv_trace", None)
    return settings


def digest_own_files(config: RunConfig) -> str:
    """Return the value of `own_files`: a digest of each file of the user's that shapes a run.

    An external system's installed version counts as one of these files.
    """
    registry = SYSTEMS if is_system(config.protocol) else PROTOCOLS
    digests = {
        "protocol": registry.digest(config.protocol),
        "version": known_version(config),
        "service": SERVICES.digest(config.service),
        "trace": digest_file(config.kv_trace) if config.kv_trace else "",
    }
    return ", ".join(f"{what} {digest}" for what, digest in digests.items() if digest)


def has_changed_files(config: RunConfig) -> bool:
    """Return whether the user's files were edited or removed since `config` was created."""
    try:
        return digest_own_files(config) != config.own_files
    except OSError:
        return True


# --- Single values ------------------------------------------------------------------------------


def _without_metadata(kind: Type) -> Type:
    return kind.type if isinstance(kind, Metadata) else kind


_CONFIG = type_info(RunConfig)
assert isinstance(_CONFIG, StructType)
KINDS = {
    field.name: _without_metadata(field.type)
    for field in _CONFIG.fields
    if field.name not in SET_BY_PAXOSCOPE
}
"""The types of all settings that users choose."""


def setting_unit(key: str) -> str:
    """Return the unit in the name of a setting."""
    return next((part for part in key.split("_") if part in UNITS), "")


def in_range(key: str, value: Value) -> Value:
    """Return a number clipped to the range of a setting. Other values stay as they are."""
    kind = KINDS[key]
    if isinstance(value, str) or not isinstance(kind, IntType | FloatType):
        return value
    number = _number_of(key, kind)
    clipped = min(max(value, number.lowest), number.highest)
    return math.ceil(clipped) if number.is_whole else float(clipped)


def check_setting(key: str, value: object) -> Value:
    """Return the normal form of a value of a setting, however it is written; raises InputError."""
    if key not in KINDS:
        hint = meant_setting(key, KINDS) or "; `paxoscope list settings` lists all"
        raise InputError(f"{quoted(key)}: no such setting{hint}")
    try:
        return read_setting(key, value)
    except ValueError as error:
        raise InputError(f"{key} = {quoted(value)}: {brief(str(error), 600)}") from error


def read_setting(key: str, value: object) -> Value:
    """Return the normal form of a value of a known setting.

    Raises ValueError, which says what would be right without naming the setting or the value.
    """
    if isinstance(value, str):
        SUITE.check(len(value))
    try:
        parsed = _parse_written_value(key, value)
        config = msgspec.convert({key: parsed}, RunConfig)  # Checks the type and the range.
        return _normal_form(key, getattr(config, key))
    except msgspec.ValidationError as error:
        expected = f"must be {describe_type(key)}{_how_to_sweep(key, value)}"
        raise ValueError(expected) from error
    except (ValueError, LookupError) as error:
        raise ValueError(f"{error}{_how_to_sweep(key, value)}") from error
    except OSError as error:  # Such as a name that is too long for a file.
        raise ValueError(error.strerror) from error
    except TypeError as error:  # Two messages of a user's protocol have the same tag.
        raise ValueError(str(error).partition(" - ")[0]) from error


_VALUES_OF_LABELS: Mapping[str, Mapping[str, Value]] = {
    "arrival_rate_rps": {"closed loop": 0.0},
    "protocol_options": {"default options": ""},
    "hosts_down": {"no host down": ""},
    "groups": {"one per host": 0},
    "hot_host_fraction": {"even": 0.0, "evenly spread": 0.0},
}
"""For some settings, the labels that figures show instead of a value. Users may type them, too."""


def _parse_written_value(key: str, value: object) -> object:
    """Return a number or a name for what people write instead, such as 1,000 or 20 ms."""
    if isinstance(value, str) and value.lower() in _VALUES_OF_LABELS.get(key, {}):
        return _VALUES_OF_LABELS[key][value.lower()]
    if key == "hosts_down" and type(value) is int:  # A single host.
        return str(value)
    match KINDS[key], value:
        case IntType() | FloatType() as kind, _:
            return _number_of(key, kind).read(value)
        case LiteralType(values=names), str():
            return find_name(value, map(str, names))
    return value


def _number_of(key: str, kind: IntType | FloatType) -> Number:
    assert kind.ge is not None and kind.le is not None, key  # noqa: PT018 - one claim.
    is_whole = isinstance(kind, IntType)
    low, high = (kind.ge, kind.le) if is_whole else (float(kind.ge), float(kind.le))
    return Number(low, high, unit_key=setting_unit(key), is_whole=is_whole)


def _normal_form(key: str, value: Value) -> Value:
    """Return the spelling of a value that identifies it; raise an error if it is invalid."""
    if not isinstance(value, str) or key == "case":
        return value
    match key:
        case "protocol":
            value = name_of(value)
            FrameDecoder(find_protocol(value).messages)  # Raises if they cannot be decoded.
        case "service":
            value = SERVICES.name_of(value)
            SERVICES.find(value)  # Raises if there is no such service.
        case _ if key in IMPLIED:
            value = _normal_name(key, value)
        case _ if plain(value).strip().lower() in ("", "none"):  # As `format_value` shows it.
            value = ""
        case "protocol_options":
            value = _normal_options(value)
        case "regions":
            value = regions.normal_form(region_file.expand(value))
        case "kv_trace":
            trace = expand_home(value)
            largest_value(str(trace))  # Raises if the file is not a valid trace.
            value = str(trace.resolve())
        case "faults" | "slow_hosts":
            parse = schedule.parse if key == "faults" else parse_slow_hosts
            value = "; ".join(map(str, parse(value)))
        case "hosts_down":
            value = _normal_hosts(value)
        case "host_labels":
            value = node_selector.format_selectors(node_selector.parse_for_hosts(plain(value)))
        case "client_labels":
            value = str(node_selector.NodeSelector.parse(plain(value)))
    return value


def _normal_options(text: str) -> str:
    """Return the pairs `name=value` of `protocol_options`, sorted, with keywords in lower case.

    The keywords are the fixed choices of built-in protocols, as in `elections=helped`. Any other
    pair keeps its letter case, because it may name a file.
    """
    keywords = {
        f"{option.name}={choice}"
        for protocol in PROTOCOLS.built_in().values()
        for option in cast(StructType, type_info(protocol.options)).fields
        if isinstance(kind := _without_metadata(option.type), LiteralType)
        for choice in kind.values
    }
    pairs = "=".join(part.strip() for part in plain(text).split("=")).split()
    return " ".join(sorted(pair.lower() if pair.lower() in keywords else pair for pair in pairs))


def _normal_hosts(text: str) -> str:
    """Return the numbers of some hosts in their order, between spaces; raise ValueError."""
    numbers = re.sub(r"^hosts? (?=\d)|,| and ", " ", plain(text).lower()).split()
    if not all(number.isdecimal() for number in numbers):
        raise ValueError("must be host numbers from 0, such as 3 4")
    return " ".join(map(str, sorted({int(number) for number in numbers})))


def _normal_name(key: str, value: str) -> str:
    """Return the normal form of a setting that names several others; raise ValueError."""
    if key == "profile" and profile_file.is_own(value):
        return profile_file.expand(value)
    if key == "workload" and ycsb_file.is_own(value):
        value = ycsb_file.expand(value)
        for implied_key, implied_value in ycsb_file.settings_of(value).items():
            check_setting(implied_key, implied_value)
        return value
    name = find_name(value, IMPLIED[key])
    if name not in IMPLIED[key]:
        raise ValueError(one_of(name, IMPLIED[key]))
    return name


def _how_to_sweep(key: str, value: object) -> str:
    """Return a hint for an error message if an invalid value seems to be a list of valid ones."""
    may_contain_commas = key in {"faults", "regions", "hosts_down", "host_labels", "client_labels"}
    if not isinstance(value, str) or may_contain_commas:
        return ""
    hints = []
    if re.fullmatch(r"\d+,\d+\D*", value) and is_value_of(key, value.replace(",", ".")):
        hints.append(f"; for one value, write {value.replace(',', '.')}")
    written, items = as_sweep(value)
    if items and all(is_value_of(key, item) for item in items):
        hints.append(f"; to run several values, write {written}")
    return "".join(hints)


def is_value_of(key: str, text: str) -> bool:
    """Return whether a text is a valid value of a setting."""
    with suppress(ValueError):
        read_setting(key, text)
        return True
    return False


def describe_type(key: str) -> str:
    """Return which values a setting that users choose can have."""
    match KINDS[key]:
        case IntType() | FloatType() as kind:
            return _number_of(key, kind).text
        case LiteralType(values=values):
            return " or ".join(map(str, values))
        case _:
            return "text in quotes"


def one_of(wrong: object, known: Iterable[str]) -> str:
    """Return the end of an error message, which lists the valid values."""
    choices = f"one of {', '.join(known)}" if known else "left out"
    return f"must be {choices}{did_you_mean(wrong, known)}"


# --- Conflicts between settings -----------------------------------------------------------------


def conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield each setting that conflicts with others, and what it must be."""
    if config.replicas % 2 == 0 and not is_system(config.protocol):
        yield "replicas", "must be odd (1, 3, 5, 7, ...)"
    if config.clients < config.client_actors:
        yield "clients", f"must be at least client_actors = {config.client_actors}"
    if len(node_selector.parse_for_hosts(config.host_labels)) not in (1, config.replicas):
        yield "host_labels", "must be one selector for all hosts, or one for each replica"
    if config.soft_quota_cores:
        yield from _quota_conflicts(config)
    yield from _size_conflicts(config)
    yield from _protocol_conflicts(config)
    yield from _time_conflicts(config)
    yield from _backend_conflicts(config)
    yield from group_conflicts(config)
    yield from _fault_conflicts(config)
    yield from slow_host_conflicts(config, config.faults)
    if config.hosts_down:
        yield from _down_host_conflicts(config)
    if config.pairing == "duet":
        yield from _duet_conflicts(config)


def _quota_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield why the hosts cannot have a soft quota, which limits the real CPU time of actors."""
    key = "soft_quota_cores"
    if is_system(config.protocol):
        yield key, f"must be 0: {config.protocol} is an external system, so it needs a test bed"
    if config.backend != "ray":
        yield key, f"must be 0 with backend = {config.backend}; a soft quota needs backend = ray"
    if config.models_cpu:
        yield key, "must be 0 with a modelled CPU; leave out the profile or its CPU costs"
    if config.transport == "ray":
        yield key, "must be 0 with transport = ray, whose threads a soft quota cannot charge"
    if config.soft_quota_cores < QUOTA_CORES_MIN:
        yield key, f"must be 0, or at least {QUOTA_CORES_MIN}"


def _duet_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield what the runs of a duet would have to share: cores, files, or the moment of the end."""
    obstacles = {
        "modelled hosts": config.is_modelled,
        "an external system": is_system(config.protocol),
        "faults": bool(config.faults),
        "slow_hosts": bool(config.slow_hosts),
        "cores_per_host": config.cores_per_host > 0,
        "soft_quota_cores": config.soft_quota_cores > 0,
        f"crash_model = {config.crash_model}": config.crash_model != "crash_stop",
        f"run_length = {config.run_length}": config.run_length != "fixed",
    }
    for obstacle in filter(obstacles.get, obstacles):
        yield "pairing", f"must be in_turn with {obstacle}"


def _protocol_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield the options, crash models and kinds of reads that a run's protocol cannot have."""
    protocol = find_protocol(config.protocol)
    try:
        parse_options(config.protocol_options, protocol.options)
    except ValueError as error:
        yield "protocol_options", f"{error} (protocol = {config.protocol})"
    if config.crash_model not in protocol.crash_models:
        models = " or ".join(protocol.crash_models)
        yield "crash_model", f"must be {models} with protocol = {config.protocol}"
    if config.reads_from not in protocol.reads_from:
        known = " or ".join(protocol.reads_from)
        yield "reads_from", f"must be {known} with protocol = {config.protocol}"
    if config.reads_from != "log":
        service = SERVICES.find(config.service).service()
        if not isinstance(service, ReadableService):
            yield "reads_from", f"must be log with service = {config.service}, which has no reads"
    if config.reads_from == "leader" and "suspect" in config.faults:
        yield (
            "reads_from",
            "must be log or any_replica with the fault suspect, which a lease blocks",
        )


def _time_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    if config.suspect_timeout_ms <= config.heartbeat_interval_ms:
        least = f"heartbeat_interval_ms = {config.heartbeat_interval_ms:g}"
        yield "suspect_timeout_ms", f"must be more than {least}"
    for key in BINNED:
        if not is_whole_bins(getattr(config, key)):
            yield key, f"must be a multiple of {BIN_S}"


def _fault_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    protocol = find_protocol(config.protocol)
    system_restarts = is_system(config.protocol) and SYSTEMS.find(config.protocol).restarts
    events = schedule.parse(config.faults)
    quorums = protocol.quorums(min(config.group_size, config.replicas))
    problems = validation.check(
        events,
        replicas=config.replicas,
        client_actors=config.client_actors,
        has_coordinators=protocol.coordinator is not None,
        crashes_tolerated=quorums.crashes_tolerated,
        crash_model="full" if system_restarts else config.crash_model,
        window_s=config.duration_s,
    )
    for problem in problems:
        yield "faults", problem


def _down_host_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    protocol = find_protocol(config.protocol)
    tolerated = protocol.quorums(min(config.group_size, config.replicas)).crashes_tolerated
    if config.backend != "simulation" or config.faults:
        yield "hosts_down", "needs backend = simulation and no faults; kill the hosts in faults"
    elif max(config.down_hosts) >= config.replicas:
        yield "hosts_down", f"must be hosts from 0 to {config.replicas - 1}"
    elif len(config.down_hosts) > tolerated:
        yield "hosts_down", f"must name at most as many hosts as may crash: {tolerated}"


def first_conflict(config: RunConfig) -> str:
    """Return the first of the `conflicts` as an error message; "" if there is none."""
    for key, requirement in conflicts(config):
        return f"{key} = {quoted(getattr(config, key))}: {brief(requirement, 600)}"
    return ""


def window_max(config: RunConfig) -> int:
    """Return the largest window whose batches a new leader can learn in one frame."""
    space = config.frame_bytes_max - ENVELOPE_BYTES
    return min(WINDOW_MAX, space // value_bytes_max(config))


def value_bytes_max(config: RunConfig) -> int:
    """Return the size of the largest value that a leader may propose."""
    # One request larger than a batch makes a batch of its own; kv may send its payload twice.
    request_bytes_max = 2 * config.value_bytes_max + ENVELOPE_BYTES
    if find_protocol(config.protocol).batches_requests:
        return max(config.batch_bytes_max, request_bytes_max)
    return request_bytes_max


def _request_bytes_max(config: RunConfig, window: int) -> int:
    """Return the largest `request_bytes` with which `window` values fit into a frame, or 0."""
    frame_space_bytes = config.frame_bytes_max - ENVELOPE_BYTES
    # This inverts `value_bytes_max`.
    payload_bytes_max = (frame_space_bytes // window - ENVELOPE_BYTES) // 2
    # The largest payload of a workload is proportional to `request_bytes`.
    return max(0, config.request_bytes * payload_bytes_max // config.value_bytes_max)


def _size_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield the settings with which a message would not fit into a frame or a queue."""
    frame_space_bytes = config.frame_bytes_max - ENVELOPE_BYTES
    to_fit_frame = f"to fit frame_bytes_max = {config.frame_bytes_max}"
    for key in ("batch_bytes_max", "dissemination_batch_bytes_max"):
        if getattr(config, key) > frame_space_bytes:
            yield key, f"must be at most {frame_space_bytes} {to_fit_frame}"
    if frame_space_bytes < value_bytes_max(config):
        # If no request is small enough for this window, the window has to shrink afterwards.
        request_bytes_max = _request_bytes_max(config, config.window) or _request_bytes_max(
            config, 1
        )
        if request_bytes_max:
            yield "request_bytes", f"must be at most {request_bytes_max} {to_fit_frame}"
        else:
            needed_bytes = value_bytes_max(config) + ENVELOPE_BYTES
            yield "frame_bytes_max", f"must be at least {needed_bytes} for this request_bytes"
    elif config.window > window_max(config):
        yield "window", f"must be at most {window_max(config)} {to_fit_frame}"
    scan_bytes_max = SCANNED_KEYS_MAX * config.value_bytes_max
    if config.kv_reads == "scan" and scan_bytes_max > frame_space_bytes:
        request_bytes_max = config.request_bytes * frame_space_bytes // scan_bytes_max
        yield "request_bytes", f"must be at most {request_bytes_max} for scans {to_fit_frame}"
    if config.kv_trace:
        if config.service != "kv":
            yield "service", "must be kv to replay a trace"
        largest = largest_value(config.kv_trace)
        if config.request_bytes < largest:
            yield "request_bytes", f"must be at least {largest}, the largest size in kv_trace"
    if config.queue_bytes_max < config.frame_bytes_max:
        yield "queue_bytes_max", f"must be at least frame_bytes_max = {config.frame_bytes_max}"


def has_peak(config: RunConfig) -> bool:
    """Return whether a peak can be searched."""
    return not obstacle_to_peak(config)


def obstacle_to_peak(config: RunConfig) -> Literal["faults", "profile", ""]:
    """Return the setting that leaves no peak: faults, or the lack of a profile's limits."""
    if config.faults:
        return "faults"
    has_disk = config.disk_mb_s and config.crash_model == "full"
    has_limit = config.egress_mbit_s or config.ingress_mbit_s or config.models_cpu or has_disk
    return "" if has_limit or config.backend != "simulation" else "profile"


def can_end_early(config: RunConfig) -> bool:
    """Return whether a run may end once its results converge. Faults need their scheduled times."""
    return not config.faults and config.backend != "null_actor"


def _backend_conflicts(config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield the settings that the backend, or a protocol without replication, does not support."""
    if is_system(config.protocol):
        yield from system_conflicts(config, config.backend, config.faults)
    if config.backend == "simulation" and not config.network_delay_ms:
        within = " for the delay within a region" if config.regions else ""
        yield "backend", f"the simulator needs a profile, or a network_delay_ms such as 0.1{within}"
    if config.backend == "simulation" and config.transport == "ray":
        yield "transport", "the simulator has no Ray calls: leave out this setting"
    if config.run_length != "fixed" and not can_end_early(config):
        yield "run_length", "must be fixed with faults or with backend = null_actor"
    if config.run_length == "until_steady" and config.backend != "simulation":
        yield "run_length", "must be fixed or as_needed, unless backend = simulation"
    if config.backend == "null_actor" and config.is_modelled:
        yield "backend", "a null actor cannot have host limits: leave out the profile"
    required_by_reason: dict[str, Mapping[str, Value]] = {}
    if not find_protocol(config.protocol).is_replicated:
        required_by_reason[f"with protocol = {config.protocol}"] = _UNREPLICATED_SETTINGS
    if config.backend == "null_actor":
        required_by_reason["with backend = null_actor"] = _NULL_ACTOR_SETTINGS
    if not config.is_modelled:
        required_by_reason["unless the hosts have limits"] = {"dilation": 1}
    for reason, settings in required_by_reason.items():
        for key, value in settings.items():
            if getattr(config, key) != value:
                yield key, f"must be {value!r} {reason}"


_UNREPLICATED_SETTINGS: Mapping[str, Value] = {
    "replicas": 1,
    "faults": "",
    "crash_model": "crash_stop",
}
_NULL_ACTOR_SETTINGS: Mapping[str, Value] = {
    "protocol": "unreplicated",
    "transport": "ray",
    "arrival_rate_rps": 0,
    "cores_per_host": 0,
    "service": "null",
    "request_bytes": 20,
    "regions": "",
    "slow_hosts": "",
    "jitter_ms": 0,
    "loss_fraction": 0,
}
