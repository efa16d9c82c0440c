"""Describes a profile, and the values that it gives the form's hardware fields."""

from collections.abc import Collection

import msgspec

from dashboards.app.form.fields import CPU_COSTS, HARDWARE, with_unit
from dashboards.app.form.link_rate import LINK, setting_of
from dashboards.app.form.review import Review
from experiments.suite import RunConfig
from experiments.suite.links import DIRECTIONS
from experiments.suite.run_config import Value, implied
from experiments.text import listed

_SOURCES = {"srds12": "the S-Paxos paper's cluster", "java17": "fitted to JPaxos on Java 17"}

_LINKS, _DELAY, _CPU = "links", "delay", "CPU"
_PARTS = {
    _LINKS: (LINK, *DIRECTIONS, "packet_header_bytes"),
    _DELAY: ("network_delay_ms",),
    _CPU: CPU_COSTS,
}
"""The fields that change each part of a profile."""


def describe_profile(name: Value, changed: Collection[str] = ()) -> str:
    """Return the main limits of a profile, without the numbers of its `changed_parts`."""
    config = _hosts_of(name)
    if not (config.is_modelled or changed):
        return "no modelled limits"
    headers = " with packet headers" if config.packet_header_bytes else ""
    parts = {
        _LINKS: f"{_text(config, LINK)} links{headers}",
        _CPU: f"{'modelled' if config.models_cpu else 'unlimited'} CPU",
    }
    text = ", ".join((parts | {part: f"your {part}" for part in changed}).values())
    return f"{text} ({_SOURCES[str(name)]})" if name in _SOURCES and not changed else text


def changed_parts(result: Review) -> list[str]:
    """Return the parts of the profile that a field or a chosen case overrides."""
    cases = result.suite.cases.values() if result.suite else ()
    given = set(result.values).union(*cases)
    return [part for part, keys in _PARTS.items() if given.intersection(keys)]


def filled_in(result: Review) -> dict[str, str]:
    """Return what each hardware field shows while it is empty: the values that the hosts get."""

    def text(config: RunConfig, key: str) -> str:
        return _text(config, key) if config.is_modelled else "not modelled"

    hosts = result.points or [*map(_hosts_of, result.values.get("profile", ["none"]))]
    return {key: listed(dict.fromkeys(text(each, key) for each in hosts), "or") for key in HARDWARE}


def is_from_profile(result: Review, key: str) -> bool:
    """Return whether the chosen profiles set an empty hardware field."""
    if key == LINK and not result.values.keys().isdisjoint(DIRECTIONS):
        return False
    names = result.values.get("profile", [])
    return any(setting_of(key) in implied({"profile": name}) for name in names)


def _hosts_of(profile: Value) -> RunConfig:
    return msgspec.convert(implied({"profile": profile}), RunConfig)


def _text(config: RunConfig, key: str) -> str:
    if key != LINK:
        return with_unit(key, getattr(config, key))
    rates = config.egress_mbit_s, config.ingress_mbit_s
    up, down = (with_unit(key, rate) if rate else "unlimited" for rate in rates)
    return up if up == down else f"{up} up, {down} down"
