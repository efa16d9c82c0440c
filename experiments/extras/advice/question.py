"""Holds what a user asks `paxoscope advise`: the hosts and requests of a service, and its needs.

`Question.of` checks the user's input. `Question.config` and `Question.suite` turn it into the
settings of runs.
"""

import hashlib
from collections.abc import Iterator, Mapping
from typing import Any, Self
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from actors.host_limits.profiles import NONE
from actors.notation.formatting import counted, format_rounded
from actors.notation.spelling import format_number
from actors.protocols.clients import regions
from actors.services.workloads import WORKLOADS
from experiments.errors import ArgumentError, InputError
from experiments.extras.advice.question_numbers import NUMBERS, form_accepts
from experiments.suite import Suite
from experiments.suite.profile_file import Profile
from experiments.suite.run_config import (
    RunConfig,
    Value,
    check_setting,
    first_conflict,
    has_peak,
    read_setting,
)

Settings = dict[str, Value]

DEFAULT_REQUEST_BYTES = 1000

WIDE_AREA_DELAY_MS = 5.0
"""Hosts with at least this one-way delay count as a wide area."""

_DEFAULT_SETTINGS: Mapping[str, Value] = {
    "backend": "simulation",
    "protocol": "raft",  # It stands in for the user's service. No rule depends on this name.
    "profile": "srds12",
    "requests_per_frame_max": 128,
    # With these three, the peak search would gain a few percent at a high cost in latency.
    "batch_delay_ms": 0,
    "dissemination_batch_delay_ms": 0,
    "accept_to": "all",
}
"""The settings of all runs, unless the user or a design gives others."""

_SETTING_OF: Mapping[str, str] = {
    "replicas": "replicas",
    "link_mbit_s": "egress_mbit_s",
    "request_bytes": "request_bytes",
    "cpu_us": "cpu_us_per_client_request",
    "execution_us": "cpu_us_per_executed_request",
    "cores": "modelled_cores",
    "delay_ms": "network_delay_ms",
    "disk": "disk",
    "regions": "regions",
    "workload": "workload",
    "profile": "profile",
}
"""The run setting for each `Question` field that describes the hosts or requests."""

_CHOSEN_SETTINGS = (
    *("protocol", "protocol_options", "groups", "group_replicas"),
    *("backend", "case", "faults", "hosts_down", "arrival_rate_rps"),
)
"""The settings that are chosen for each design or run, so that a question cannot set them."""


class Question(msgspec.Struct, frozen=True, omit_defaults=True):
    """The hosts and the requests of a service, and what it needs. None means not given."""

    replicas: int = 3
    link_mbit_s: float | None = None
    request_bytes: int | None = None
    cpu_us: float | None = None
    """The CPU time per request at the host that serves the client."""
    disk: str | None = None
    regions: str | None = None
    workload: str | None = None
    profile: str | None = None
    """The name or file of a profile: a host's link, CPU and disk limits."""
    one_order: bool | None = None
    """Whether all requests need one total order."""
    crashes: int | None = None
    """How many crashes must be tolerated."""
    load_rps: float | None = None
    """The throughput that must be served."""
    settings: dict[str, Value] = {}
    """Further settings of all runs."""
    p99_ms: float | None = None
    """The highest acceptable 99th percentile latency under `load_rps`."""
    execution_us: float | None = None
    """The CPU time to execute a request, which every replica spends."""
    cores: int | None = None
    delay_ms: float | None = None
    """The one-way network delay, on top of the delay between regions."""

    @classmethod
    def of(cls, given: Mapping[str, Any], settings: Mapping[str, Any]) -> Self:
        """Return a question, given its fields as users write them. Raise InputError."""
        checked = {
            field: _check_field(field, value) for field, value in given.items() if value is not None
        }
        settings = dict(settings)
        for field, setting in _SETTING_OF.items():
            # `link_mbit_s` sets both directions, so `egress_mbit_s` alone stays a setting.
            if setting in settings and field != "link_mbit_s":
                checked[field] = _field_from_setting(field, settings.pop(setting), checked)
        for key, value in settings.items():
            if key in _CHOSEN_SETTINGS:
                raise InputError(f"{key}: is chosen for each design; use `paxoscope run designs`")
            if key == "slow_hosts":
                raise InputError(f"{key}: the advice is for equal hosts; use `paxoscope run {key}`")
            if isinstance(value, list):
                raise InputError(f"{key} = {value}: must be one value")
        further = {key: check_setting(key, value) for key, value in settings.items()}
        question = cls(**checked, settings=further)
        config = question.config()
        for field, cause in _undone_fields(question, config):
            if given.get(field) is not None:
                reason = f"has no effect with {cause}; give only one of them"
                raise ArgumentError(field, given[field], reason)
        if conflict := conflict_of(config):
            raise InputError(conflict)
        if not has_peak(config):
            raise InputError("the hosts have no limits; give a --link")
        return question

    @property
    def has_load_or_latency(self) -> bool:
        """Whether the user has a load or latency target, instead of wanting the highest peak."""
        return bool(self.load_rps or self.p99_ms)

    @property
    def has_regions(self) -> bool:
        """Whether the hosts are in several regions."""
        return bool(self.regions)

    @property
    def is_wide_area(self) -> bool:
        """Whether the distance between the hosts dominates the latency."""
        return self.has_regions or (self.delay_ms or 0) >= WIDE_AREA_DELAY_MS

    @property
    def has_disk(self) -> bool:
        """Whether disk latency is modelled."""
        return self.config().models_disk

    @property
    def folder_name(self) -> str:
        """The name of the result folder. It does not depend on the needs."""
        point = next(self.suite({"": {}}).points())  # With the digests of the user's own files.
        settings = msgspec.json.encode([point, sorted(self.settings)])
        digest = hashlib.blake2b(settings, digest_size=3)
        return f"advise-{self.replicas}-hosts-{digest.hexdigest()}"

    @property
    def arguments(self) -> list[str]:
        """The options of `paxoscope advise` that ask this question."""
        arguments = []
        for key, value in self._given_fields.items():
            if isinstance(value, dict):
                arguments += [f"--set={name}={setting}" for name, setting in value.items()]
            elif isinstance(value, bool):
                arguments.append(option_of(key if value else f"no_{key}"))
            else:
                text = value if isinstance(value, str) else format_number(value)
                arguments += [option_of(key), text]
        return arguments

    @property
    def query(self) -> str:
        """The URL query that asks this question on the dashboard's Design page.

        It is "" if the form on that page cannot express the question.
        """
        given = self._given_fields
        if not all(form_accepts(field, value) for field, value in given.items()):
            return ""
        texts = {field: _format_for_form(value) for field, value in given.items()}
        return f"?{urlencode(texts)}"

    @property
    def _given_fields(self) -> dict[str, Any]:
        """The fields that are given. Regions have the name of their table, if they have one."""
        given: dict[str, Any] = {"replicas": self.replicas} | msgspec.to_builtins(self)
        names = {"": NONE} | {regions.normal_form(name): name for name in regions.TABLES}
        if self.regions is not None:
            given["regions"] = names.get(self.regions, self.regions)
        return given

    @property
    def stated_settings(self) -> Settings:
        """The run settings that the user has given, as fields or by name."""
        field_values = {setting: getattr(self, field) for field, setting in _SETTING_OF.items()}
        field_values["ingress_mbit_s"] = self.link_mbit_s
        stated = {key: value for key, value in field_values.items() if value is not None}
        return stated | self.settings

    @property
    def base_settings(self) -> Settings:
        """The settings of all runs. The user's override implied ones, which override defaults."""
        stated = self.stated_settings
        implied: Settings = {}
        if stated.get("workload", NONE) == NONE and "kv_trace" not in stated:
            implied["request_bytes"] = DEFAULT_REQUEST_BYTES
        profile_limits = Profile.of(self.profile or NONE).limits
        disk_limits = {"disk_sync_ms", "disk_mb_s"} & {*stated, *profile_limits}
        if disk_limits or stated.get("disk", NONE) != NONE:
            implied["crash_model"] = "full"  # Replicas write their log to the disk.
        if stated.get("regions"):  # Each region has clients.
            implied["client_actors"] = len(regions.parse(str(stated["regions"])).names)
        return {**_DEFAULT_SETTINGS, **implied, **stated}

    def config(self, case: Mapping[str, Value] | None = None) -> RunConfig:
        """Return the run config for a case; by default, for a single leader."""
        config, _ = next(self.suite({"": dict(case or {})}).described())
        return config

    def suite(self, cases: Mapping[str, Settings]) -> Suite:
        """Return the suite with these cases. A search chooses what a case leaves open."""
        return Suite(
            name="advise", peak=True, loads_below_peak=0, base=self.base_settings, cases=dict(cases)
        )


def conflict_of(config: RunConfig) -> str:
    """Return why the peak of a configuration cannot be searched; "" if it can."""
    # The search chooses the number of clients.
    return first_conflict(replace(config, clients=max(config.clients, config.client_actors)))


def _format_for_form(value: Value) -> str:
    """Return a field's value as the Design page's form writes it."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    return value if isinstance(value, str) else format_number(value)


def option_of(field: str) -> str:
    """Return the command-line option for a `Question` field. Its name has no unit."""
    for unit in ("_mbit_s", "_bytes", "_us", "_ms", "_rps"):
        field = field.removesuffix(unit)
    return f"--{field.replace('_', '-')}"


def format_link(mbit_s: float) -> str:
    """Return a bandwidth with its unit."""
    return f"{mbit_s / 1000:,g} Gbit/s" if mbit_s >= 1000 else f"{mbit_s:,g} Mbit/s"


def describe(question: Question) -> str:
    """Describe the hosts and the requests. This shows how each given number was read."""
    config = question.config()
    resources = []
    if config.egress_mbit_s:
        resources.append(format_link(config.egress_mbit_s))
    if config.models_cpu:
        costs = f"{format_rounded(config.cpu_us_per_client_request)} µs per request"
        if question.execution_us is not None:
            costs += f", {format_rounded(question.execution_us)} µs to execute it"
        resources.append(f"{counted(config.modelled_cores, 'core')} ({costs})")
    if question.delay_ms:
        resources.append(f"a one-way delay of {format_rounded(question.delay_ms)} ms")
    resources.append(f"syncs of {config.disk_sync_ms:g} ms" if config.models_disk else "no disk")
    hosts = f"{config.replicas} modelled hosts with {', '.join(resources)}"
    kind = "records" if config.service == "kv" else "requests"
    text = f"{hosts}; {kind} of {config.request_bytes:,} bytes"
    if config.workload in WORKLOADS and config.workload != NONE:
        text += f" ({config.workload})"
    if config.regions:
        names = regions.parse(config.regions).names
        text += f"; clients in {len(names)} regions, host 0 in {names[0]}"
    return text


def _check_field(key: str, value: Any) -> Any:
    """Return the normal form of a field. Raise ArgumentError."""
    if key == "one_order":
        if not isinstance(value, bool):
            raise ArgumentError(key, value, "must be True, False or None")
        return value
    try:
        if key in NUMBERS:
            return NUMBERS[key].read(value)
        return read_setting(_SETTING_OF[key], value)
    except ValueError as error:
        raise ArgumentError(key, value, str(error)) from error


def _undone_fields(question: Question, config: RunConfig) -> Iterator[tuple[str, str]]:
    """Yield each field that further settings leave without effect, with these settings."""
    if question.link_mbit_s not in (None, config.egress_mbit_s, config.ingress_mbit_s):
        yield "link_mbit_s", "the settings egress_mbit_s and ingress_mbit_s"
    if config.disk != NONE and config.crash_model != "full":
        yield "disk", f"the setting crash_model = {config.crash_model!r}"
    if config.workload != NONE and config.service == "null":
        yield "workload", f"the setting service = {config.service!r}"


def _field_from_setting(field: str, value: Any, given: Mapping[str, Any]) -> Any:
    """Return a field that is given as its setting. Raise InputError if it has two values."""
    setting = _SETTING_OF[field]
    try:
        normal_value = _check_field(field, value)
    except ArgumentError as error:
        raise InputError(f"{setting} = {value!r}: {error.reason}") from error
    if given.get(field) not in (None, normal_value):
        reason = f"contradicts the setting {setting} = {value!r}; give only one of them"
        raise ArgumentError(field, given[field], reason)
    return normal_value
