"""Puts settings into words and units, such as "16 KiB batches". All texts are plain.

A `heading` names a setting, `value_texts` stand below it, and `phrases` need no heading.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from actors.protocols.speeds import parse_slow_hosts
from experiments.overview.fault_names import fault_names
from experiments.overview.places import place_name
from experiments.results.estimates.points import CHOSEN
from experiments.results.storage.presentations import protocol_name
from experiments.suite import AUTO
from experiments.suite.run_config import format_value, setting_unit

READS = {
    "log": "through the log",
    "leader": "at the leader under a lease",
    "any_replica": "at any replica",
}
"""Where reads are served, by the value of `reads_from`."""

_LAGGING_REPLICAS = {"leave_behind": "left behind", "wait": "waited for"}


class _Words(NamedTuple):
    heading: str
    phrase: str = "{noun} {value}"
    """`{s}` is the ending of a plural, and `{item}` is "request" or "record"."""


_WORDS = {
    "replicas": _Words("Hosts", "{value} host{s}"),
    "clients": _Words("Clients", "{value} client{s}"),
    "arrival_rate_rps": _Words("Offered load", "{value} offered"),
    "request_bytes": _Words("{Item} size", "{value} {item}s"),
    "batch_bytes_max": _Words("Batch size", "{value} batches"),
    "dissemination_batch_bytes_max": _Words("Dissemination batch size"),
    "network_delay_ms": _Words("One-way delay", "{value} delay"),
    "jitter_ms": _Words("Jitter", "{value} jitter"),
    "loss_fraction": _Words("Loss", "{value} loss"),
    "egress_mbit_s": _Words("Uplink", "{value} uplinks"),
    "ingress_mbit_s": _Words("Downlink", "{value} downlinks"),
    "modelled_cores": _Words("Cores", "{value} core{s}"),
    "cpu_us_per_executed_request": _Words("Execution", "{value} of execution"),
    "disk_mb_s": _Words("Disk rate", "{value} disks"),
    "disk_sync_ms": _Words("Sync time", "{value} syncs"),
    "warmup_s": _Words("Warm-up"),
    "client_actors": _Words("Client processes"),
    "kv_keys": _Words("Keys", "{value} key{s}"),
    "kv_get_fraction": _Words("Share of reads", "{value} reads"),
    "kv_conflict_fraction": _Words("Hot key", "{value} for one key"),
    "kv_zipf_skew": _Words("Zipf skew", "Zipf skew {value}"),
    "kv_reads": _Words("Kind of reads", "{value} reads"),
    "reads_from": _Words("Reads"),
    "accept_to": _Words("Votes go to", "votes to {value}"),
    "faults": _Words("Fault", "{value}"),
    "slow_hosts": _Words("Slow hosts", "{value}"),
    "backend": _Words("Where", "{value}"),
    "protocol_options": _Words("Options", "{value}"),
    "own_files": _Words("Code", "{value}"),
    "tuned": _Words("Settings", "{value}"),
    **{key: _Words(key.title(), "{value}") for key in ("case", "folder", "protocol", "region")},
    **{key: _Words(key.title(), "{value}") for key in ("suite", "workload")},
}
"""The other settings get their words from their names."""

_SPECIAL_VALUES: Mapping[tuple[str, Any], str] = {
    ("arrival_rate_rps", 0): "closed loop",
    ("backend", "null_actor"): "on Ray, without replicas",
    ("backend", "ray"): "on Ray",
    ("backend", "simulation"): "simulated",
    ("case", ""): "no case",
    ("clients", CHOSEN): "at the peak",
    ("disk", "none"): "no modelled disk",
    ("disk_mb_s", 0): "unlimited disk",
    ("egress_mbit_s", 0): "unlimited uplink",
    ("ingress_mbit_s", 0): "unlimited downlink",
    ("own_files", ""): "latest code",
    ("profile", "none"): "no profile",
    ("protocol_options", ""): "default options",
    ("regions", ""): "one region",
    ("slow_hosts", ""): "equal hosts",
    ("tuned", ""): "as set",
    ("workload", "none"): "no named workload",
}
"""These values have the same words with and without a heading."""

_UNITS = {"ns": "ns", "us": "µs", "ms": "ms", "s": "s", "mbit": "Mbit/s", "mb": "MB/s"}
_UNITS |= {"rps": "requests/s"}
_SILENT_PARTS = {*_UNITS, "bytes", "max", "fraction", "kv"}
_BYTE_UNITS = (("MB", 1000**2), ("kB", 1000), ("MiB", 1024**2), ("KiB", 1024))


def sized_item(services: Iterable[str]) -> str:
    """Return what `request_bytes` is the size of with these services: a record or a request."""
    return "record" if set(services) == {"kv"} else "request"


def heading(key: str, services: Iterable[str] = ()) -> str:
    """Return the name of a setting for a table or an axis, without a unit."""
    return _words(key).heading.format(Item=sized_item(services).title())


def noun(key: str, services: Iterable[str] = ()) -> str:
    """Return the name of a setting within a sentence."""
    name = heading(key, services)
    return name if name[:2].isupper() else name[0].lower() + name[1:]


def unit(key: str) -> str:
    """Return the unit in which a setting is given, or ""."""
    name = setting_unit(key)
    return name if name == "bytes" else _UNITS.get(name, "")


def value_texts(key: str, values: Iterable[Any]) -> dict[Any, str]:
    """Return each of some values of a setting with its unit. No two texts are equal."""
    if key == "faults":
        return fault_names(values)
    return {value: _value_text(key, value) for value in values}


def phrases(key: str, values: Iterable[Any], services: Iterable[str] = ()) -> dict[Any, str]:
    """Return each of some values of a setting in words that are clear without a heading."""
    services = set(services)
    words = {"noun": noun(key, services), "item": sized_item(services)}
    result = {}
    for value, text in value_texts(key, values).items():
        if (key, value) in _SPECIAL_VALUES:
            result[value] = text
        elif value in (CHOSEN, AUTO) and key != "case":
            result[value] = f"{words['noun']} {text}"
        else:
            ending = "" if value == 1 else "s"
            result[value] = _words(key).phrase.format(value=text, s=ending, **words)
    return result


def phrase(key: str, value: Any, services: Iterable[str] = ()) -> str:
    """Return the `phrases` of a single value, such as "3 hosts"."""
    if (key, value) == ("clients", AUTO):
        value = CHOSEN
    return phrases(key, [value], services)[value]


def _words(key: str) -> _Words:
    if key in _WORDS:
        return _WORDS[key]
    name = " ".join(part for part in key.split("_") if part not in _SILENT_PARTS)
    return _Words(name.capitalize().replace("Cpu", "CPU"))


def _value_text(key: str, value: Any) -> str:
    if (key, value) in _SPECIAL_VALUES:
        return _SPECIAL_VALUES[key, value]
    if value == CHOSEN:
        return AUTO
    if key == "slow_hosts":
        with suppress(ValueError):  # Stored results can hold any text.
            return ", ".join(each.in_words for each in parse_slow_hosts(value))
    if isinstance(value, str):
        return _name_text(key, value)
    return _number_text(key, value)


def _number_text(key: str, value: float) -> str:
    if key.endswith("_fraction"):
        return f"{100 * value:,.10g}%"
    if unit(key) == "bytes":
        return _bytes_text(value)
    if unit(key) == "Mbit/s" and value >= 1000:
        return f"{value / 1000:,.12g} Gbit/s"
    return f"{format_value(value)} {unit(key)}".strip()


def _name_text(key: str, value: str) -> str:
    match key:
        case "protocol":
            return protocol_name(value)
        case "reads_from" | "lagging_replicas":
            return (READS | _LAGGING_REPLICAS).get(value, value)
        case "region":
            return place_name(value)
        case "tuned":
            return "tuned for the peak"
        case "workload":
            return value.upper().replace("-", " ")
    return format_value(value)


def _bytes_text(size: float) -> str:
    """Return a size exactly, in the unit that needs the fewest digits."""
    exact = [f"{size // scale:,.0f} {name}" for name, scale in _BYTE_UNITS if size % scale == 0]
    if size and exact:
        return min(exact, key=lambda text: len(text.split()[0]))
    return f"{format_value(size)} B"
