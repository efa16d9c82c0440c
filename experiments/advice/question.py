"""Describes a service and its needs, and turns that into a suite.

The designs are the cases of the suite `designs`, and the conditions of their prices are cases of
`design_prices`. So each design has the same configuration here as in these suites.
"""

import hashlib
import math
import tomllib
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Self
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from actors.host_limits.profiles import DISKS, NONE
from actors.plugins.spelling import counted, format_number
from actors.protocols.clients import regions
from actors.services.kv_filling import filling_requests
from experiments.errors import ArgumentError, InputError
from experiments.results.capacity import batch_settings, capacity
from experiments.results.estimate import format_rounded
from experiments.suite import Suite, parse, shipped_suites
from experiments.suite.profile_file import Profile
from experiments.suite.run_config import (
    RunConfig,
    Value,
    check_setting,
    first_conflict,
    has_peak,
    read_setting,
    window_max,
)

ONE_LEADER = "one leader"
RELAYS = "relays"
ROTATING_OWNERS = "rotating owners"

PRICES = {
    "latency_ms": "low load",
    "leader_wait_s": "crash of host 0",
    "follower_wait_s": "crash of host 4",
}
"""The prices of a design, each with the case of the suite `design_prices` that measures it."""

LOW_LOAD_RPS = 200.0
"""The load at which the prices are measured."""

LOW_LOAD_SHARE = 0.1
"""On slow hosts, the low load is this share of a single leader's capacity."""

PRICE_REQUESTS = 50
"""How many requests measure the latency at low load."""

WAIT_REQUEST_BYTES = 100
"""Waits depend on timeouts. With small requests, even slow links carry enough to measure them."""

TIMES_S = {"leader": (0.1, 0.4), "leaders": (0.1, 0.1), "dissemination": (0.3, 0.6)}
"""The warm-up and the window that show the peak of hosts with 1 Gbit/s to a few percent.

One leader replies in bursts, and several reply in turn. With dissemination, requests queue twice.
"""

DISK_NAMES = list(DISKS)
REGION_NAMES = [NONE, *regions.TABLES]

_SETTING_OF: Mapping[str, str] = {
    "replicas": "replicas",
    "link_mbit_s": "egress_mbit_s",
    "request_bytes": "request_bytes",
    "cpu_us": "cpu_us_per_client_request",
    "disk": "disk",
    "regions": "regions",
    "workload": "workload",
    "profile": "profile",
}
"""The setting that each field about the hosts and the requests stands for."""

_CHECKED_AS = {**_SETTING_OF, "crashes": "groups", "load_rps": "arrival_rate_rps"}
"""For each field, a setting whose values have the same type and range."""

_OF_DESIGNS = ("protocol", "protocol_options", "groups", "group_replicas")
_OF_PRICES = ("backend", "case", "faults", "arrival_rate_rps")
"""These and `_OF_DESIGNS` are chosen for each run, so a question cannot set them."""

_LEAST = {"replicas": 3, "link_mbit_s": 0.1}


class Question(msgspec.Struct, frozen=True, omit_defaults=True):
    """The hosts and the requests of a service, and what it needs. None is what nobody has said."""

    replicas: int = 3
    link_mbit_s: float | None = None
    request_bytes: int | None = None
    cpu_us: float | None = None
    """The CPU time of a request at the host that serves its client."""
    disk: str | None = None
    regions: str | None = None
    workload: str | None = None
    profile: str | None = None
    one_order: bool | None = None
    crashes: int | None = None
    load_rps: float | None = None
    settings: dict[str, Value] = {}
    """Further settings of all runs."""

    @classmethod
    def of(cls, given: Mapping[str, Any], settings: Mapping[str, Any]) -> Self:
        """Return a question, given its fields as users write them. Raise InputError."""
        fields = dict(given)
        settings = dict(settings)
        for field, setting in _SETTING_OF.items():
            # The field of the link also sets the downlink, so its setting stays one.
            if setting in settings and field != "link_mbit_s":
                fields[field] = settings.pop(setting)
        checked = {
            field: _checked(field, value) for field, value in fields.items() if value is not None
        }
        for key, value in settings.items():
            if key in (*_OF_DESIGNS, *_OF_PRICES):
                raise InputError(f"{key}: is chosen for each design; use `paxoscope run designs`")
            if isinstance(value, list):
                raise InputError(f"{key} = {value}: must be one value")
        further = {key: check_setting(key, value) for key, value in settings.items()}
        question = cls(**checked, settings=further)
        question.designs()  # It finds settings that conflict.
        return question

    @property
    def knows_cpu(self) -> bool:
        """Whether the user has said what a request costs a CPU, directly or with a profile."""
        return self.cpu_us is not None or self.profile is not None

    @property
    def folder_name(self) -> str:
        """The name of the folder with the results. It does not depend on the needs."""
        settings = msgspec.json.encode([self._hosts, sorted(self.settings)])
        digest = hashlib.blake2b(settings, digest_size=3)
        return f"advise-{self.replicas}-hosts-{digest.hexdigest()}"

    @property
    def arguments(self) -> list[str]:
        """The options of `paxoscope advise` that ask this question."""
        found = []
        for key, value in self._given.items():
            if isinstance(value, dict):
                found += [f"--set={name}={each}" for name, each in value.items()]
            elif isinstance(value, bool):
                found.append(option_of(key if value else f"no_{key}"))
            else:
                found += [option_of(key), value if isinstance(value, str) else format_number(value)]
        return found

    @property
    def query(self) -> str:
        """The query with which the page Design asks this; "" if its form lacks some field."""
        if self.workload or self.profile or self.settings or " " in self._given.get("regions", ""):
            return ""
        texts = {field: _as_in_form(value) for field, value in self._given.items()}
        return f"?{urlencode(texts)}"

    @property
    def _given(self) -> dict[str, Any]:
        """The fields that are given. Regions have the name of their table, if they have one."""
        given: dict[str, Any] = {"replicas": self.replicas} | msgspec.to_builtins(self)
        names = {regions.normal_form(name): name for name in regions.TABLES}
        if self.regions:
            given["regions"] = names.get(self.regions, self.regions)
        return given

    @property
    def _hosts(self) -> RunConfig:
        """The settings that all designs share, however they were written."""
        return next(self._suite({}).points())

    @property
    def _base(self) -> dict[str, Value]:
        """The settings of all runs."""
        given = {name: getattr(self, key) for key, name in _SETTING_OF.items()}
        given["ingress_mbit_s"] = self.link_mbit_s
        own = {key: value for key, value in given.items() if value is not None} | self.settings
        implied: dict[str, Value] = {}
        if own.get("workload", NONE) == NONE and "kv_trace" not in own:
            implied["request_bytes"] = _shipped("design_prices")["base"]["request_bytes"]
        has_disk = {"disk_sync_ms", "disk_mb_s"} & {*own, *Profile.of(self.profile or NONE).limits}
        if has_disk or own.get("disk", NONE) != NONE:
            implied["crash_model"] = "full"
        if own.get("regions"):  # Each region has clients.
            implied["client_actors"] = len(regions.parse(str(own["regions"])).names)
        return {**_shipped("designs")["base"], **implied, **own}

    def designs(self) -> dict[str, RunConfig | str]:
        """Return the settings of each design, or why it is impossible. Raise InputError."""
        found: dict[str, RunConfig | str] = {}
        for config in self._suite(self._cases()).points():
            # The search for the peak chooses the number of clients.
            loaded = replace(config, clients=max(config.clients, config.client_actors))
            why = first_conflict(loaded)
            if config.case == ONE_LEADER and (why or not has_peak(config)):
                raise InputError(why or "the hosts have no limits; give a --link")
            found[config.case] = why or loaded
        return found

    def suite(self) -> Suite:
        """Return the suite with the peak and the prices of each design that is possible."""
        designs = {name: each for name, each in self.designs().items() if not isinstance(each, str)}
        peaks = {name: case for name, case in self._cases().items() if name in designs}
        prices = {
            price_case(name, price): case | condition
            for price, condition in _conditions(designs[ONE_LEADER], self.settings)
            for name, case in peaks.items()
        }
        # Distance changes no peak, only the window that it needs. And that takes long to fill.
        timed = {
            name: {"regions": ""} | _times(designs[name], self.settings) | case
            for name, case in peaks.items()
        }
        return self._suite(timed | prices)

    def _cases(self) -> dict[str, dict[str, Value]]:
        """Return the settings of each design that fits these hosts, less those that are given."""
        hosts = self._hosts
        largest_window = max(1, window_max(hosts))
        cases = {}
        for name, case in _shipped("designs")["cases"].items():
            if case.get("group_replicas", 0) >= self.replicas:
                continue  # Its groups would be on all hosts, as those of another design are.
            settings = case | {"window": min(case.get("window", hosts.window), largest_window)}
            own = {key: value for key, value in settings.items() if key not in self.settings}
            cases[ROTATING_OWNERS if name == "turns" else name] = own
        return cases

    def _suite(self, cases: Mapping[str, Mapping[str, Value]]) -> Suite:
        parts = {"name": "advise", "peak": True, "loads_below_peak": 0}
        return parse({**parts, "base": self._base, "cases": cases})


def _as_in_form(value: Value) -> str:
    """Return the value of a field as the form of the page Design writes it."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    return value if isinstance(value, str) else format_number(value)


def option_of(field: str) -> str:
    """Return the option of the command line for a field of a question. It has no unit."""
    for unit in ("_mbit_s", "_bytes", "_us", "_rps"):
        field = field.removesuffix(unit)
    return f"--{field.replace('_', '-')}"


def price_case(design: str, price: str) -> str:
    """Return the name of the case that measures one of the `PRICES` of a design."""
    return f"{design}, {price.rpartition('_')[0].replace('_', ' ')}"


def describe(config: RunConfig) -> str:
    """Return the hosts and the requests of a design in words."""
    parts = []
    if config.egress_mbit_s >= 1000:
        parts.append(f"{config.egress_mbit_s / 1000:,g} Gbit/s")
    elif config.egress_mbit_s:
        parts.append(f"{config.egress_mbit_s:,g} Mbit/s")
    if config.models_cpu:
        request_us = format_rounded(config.cpu_us_per_client_request)
        parts.append(f"{counted(config.modelled_cores, 'core')} ({request_us} µs a request)")
    parts.append(f"syncs of {config.disk_sync_ms:g} ms" if config.models_disk else "no disk")
    hosts = f"{config.replicas} modelled hosts with {', '.join(parts)}"
    kind = "records" if config.service == "kv" else "requests"
    text = f"{hosts}; {kind} of {config.request_bytes:,} bytes"
    if config.regions:
        names = regions.parse(config.regions).names
        text += f"; clients in {len(names)} regions, host 0 in {names[0]}"
    return text


def _checked(key: str, value: Any) -> Any:
    """Return the normal form of a field. Raise ArgumentError."""
    if key == "one_order":
        if not isinstance(value, bool):
            raise ArgumentError(key, value, "must be True, False or None")
        return value
    try:
        found = read_setting(_CHECKED_AS[key], value)
    except ValueError as error:
        raise ArgumentError(key, value, str(error)) from error
    if key in _LEAST and float(found) < _LEAST[key]:
        raise ArgumentError(key, value, f"must be at least {_LEAST[key]}")
    return found


def _times(config: RunConfig, settings: Mapping[str, Value]) -> dict[str, Value]:
    """Return times that are just long enough for a peak. Slower hosts need longer ones."""
    usual = replace(config, **Profile.of(_shipped("designs")["base"]["profile"]).limits)
    usual = replace(usual, disk_sync_ms=0.0, disk_mb_s=0.0)
    slowdown = capacity(usual).throughput_rps / capacity(config).throughput_rps
    if math.isnan(slowdown) or filling_requests(config):  # Then the search knows better.
        return {}
    factor = max(1.0, slowdown, config.network_delay_ms, config.disk_sync_ms)
    names = batch_settings(config)
    if names.disseminates:
        warmup_s, duration_s = TIMES_S["dissemination"]
    else:
        warmup_s, duration_s = TIMES_S["leaders" if names.hosts > 1 else "leader"]
    times_s = {"warmup_s": round(factor * warmup_s, 1), "duration_s": round(factor * duration_s, 1)}
    return {key: time_s for key, time_s in times_s.items() if key not in settings}


def _conditions(
    leader: RunConfig, settings: Mapping[str, Value]
) -> Iterator[tuple[str, dict[str, Value]]]:
    """Yield each price with its settings, for a load and times that suit the hosts of a leader."""
    timeout_s = leader.suspect_timeout_ms / 1e3
    for price, case in PRICES.items():
        condition = {**_shipped("design_prices")["cases"][case], "cooldown_s": 0.1}
        del condition["group_replicas"]
        size = leader.request_bytes
        if (faults := condition.get("faults")) and not leader.kv_trace:
            size = min(size, WAIT_REQUEST_BYTES)
        most_rps = capacity(replace(leader, request_bytes=size)).throughput_rps
        rate = float(f"{min(LOW_LOAD_RPS, LOW_LOAD_SHARE * most_rps):.2g}")
        condition |= {"request_bytes": size, "arrival_rate_rps": rate}
        condition |= {"warmup_s": 0.1, "duration_s": round(PRICE_REQUESTS / rate, 1)}
        if faults:
            _, _, action = faults.partition(" ")  # The suite has a later time, and five hosts.
            last_host = f"host {leader.replicas - 1}"
            condition["faults"] = f"0.1 {action.replace('host 4', last_host)}"
            condition["duration_s"] = round(0.1 + 1.3 * timeout_s, 1)
        if leader.regions:  # A round trip takes longer than these times.
            condition |= {"warmup_s": 1.0, "duration_s": 2 * condition["duration_s"]}
            condition["client_timeout_ms"] = leader.suspect_timeout_ms
        if "client_timeout_ms" in settings:
            condition["client_timeout_ms"] = leader.client_timeout_ms
        if leader.service == "kv":  # At this load, a large store would take minutes to load.
            condition["kv_keys"] = min(leader.kv_keys, 10)
        yield price, condition


@cache
def _shipped(name: str) -> Mapping[str, Any]:
    return tomllib.loads(shipped_suites()[name].read_text("utf-8"))
