"""Formats settings as plain text with units, such as "16 KiB batches".

`setting_heading` names a setting, `value_texts` go below it, and `setting_phrases` need no heading.
The names come from the `Label` on each setting's field.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

import pandas as pd

from actors.notation.formatting import format_value, listed
from actors.protocols.speeds import parse_slow_hosts
from actors.protocols.traits import Label
from actors.simulation.host_simulator import DISK_SYNC_MAX_S
from experiments.analysis.sweep_context import Baseline
from experiments.schema.points import CHOSEN, FOLDER, has_symmetric_links
from experiments.schema.rows import RunOrPoint
from experiments.storage.presentations import protocol_name
from experiments.suite import AUTO
from experiments.suite.links import UPLINK
from experiments.suite.run_config import DECLARED, RunConfig, setting_unit
from experiments.text.fault_names import schedule_names
from experiments.text.places import place_name

READS = {
    "log": "through the log",
    "leader": "at the leader under a lease",
    "any_replica": "at any replica",
}
"""Where reads are served, by the value of `reads_from`."""

_LAGGING_REPLICAS = {"leave_behind": "left behind", "wait": "waited for"}


_SPECIAL_VALUES: Mapping[tuple[str, Any], str] = {
    ("arrival_rate_rps", 0): "closed loop",
    ("arrival_rate_rps", CHOSEN): "at the peak",
    ("backend", "null_actor"): "on Ray, without replicas",
    ("backend", "ray"): "on Ray",
    ("backend", "simulation"): "simulated",
    ("case", ""): "no case",
    ("clients", CHOSEN): "at the peak",
    ("disk", "none"): "no modelled disk",
    ("disk_mb_s", 0): "unlimited disk",
    ("egress_mbit_s", 0): "unlimited uplink",
    ("hosts_down", ""): "no host down",
    ("hot_host_fraction", 0): "evenly spread",
    ("ingress_mbit_s", 0): "unlimited downlink",
    ("own_files", ""): "latest code",
    ("profile", "none"): "no profile",
    ("protocol_options", ""): "default options",
    ("regions", ""): "one region",
    ("slow_hosts", ""): "equal hosts",
    ("tuned", ""): "as set",
    ("workload", "none"): "no named workload",
}
"""These values have the same text with and without a heading."""

_OWN_PHRASES = {
    ("accept_to", "all"): "broadcast votes",
    ("accept_to", "leader"): "leader-only votes",
}
"""The phrases that no template gives."""

_CASE_LABELS = {("designs", "turns"): "rotating owners", ("slow_hosts", "turns"): "rotating owners"}
"""Today's terms for the cases of built-in suites, whose released names must stay."""

LINK_RATE = Label("Link rate", "{value} links")
"""The label of the uplink where it stands for both directions."""

_TITLE_LENGTH_MAX = 24
"""A longer title of a sweep would widen its column of the table, or wrap in it."""

_UNITS = {"ns": "ns", "us": "µs", "ms": "ms", "s": "s", "mbit": "Mbit/s", "mb": "MB/s"}
_UNITS |= {"rps": "requests/s"}
_BYTE_UNITS = (("MB", 1000**2), ("kB", 1000), ("MiB", 1024**2), ("KiB", 1024))


def sized_item(services: Iterable[str]) -> str:
    """Return what `request_bytes` measures with these services: a record or a request."""
    return "record" if set(services) == {"kv"} else "request"


def setting_heading(
    key: str, services: Iterable[str] = (), points: pd.DataFrame | None = None
) -> str:
    """Return the name of a setting for a table or an axis, without a unit."""
    return _label(key, points).heading.format(Item=sized_item(services).title())


def setting_title(key: str) -> str:
    """Return the heading of a setting with its unit, such as "Request size (bytes)"."""
    return (
        f"{setting_heading(key)} ({unit_label(key)})" if unit_label(key) else setting_heading(key)
    )


def setting_noun(key: str, services: Iterable[str] = (), points: pd.DataFrame | None = None) -> str:
    """Return the name of a setting within a sentence."""
    name = setting_heading(key, services, points)
    return name if name[:2].isupper() else name[0].lower() + name[1:]


def unit_label(key: str) -> str:
    """Return the unit in which a setting is given, or ""."""
    name = setting_unit(key)
    return name if name == "bytes" else _UNITS.get(name, "")


def value_texts(key: str, values: Iterable[Any]) -> dict[Any, str]:
    """Format each value of a setting with its unit. No two texts are equal."""
    if key == "faults":
        return schedule_names(values)
    return {value: _value_text(key, value) for value in values}


def value_texts_among(
    key: str, values: Iterable[Any], points: pd.DataFrame, baseline: Baseline
) -> dict[Any, str]:
    """Like `value_texts`, for values of a sweep, whose meaning may depend on its other settings."""
    texts = value_texts(key, values)
    if key == FOLDER:
        texts |= {name: text for name, text in _sweep_labels(baseline).items() if name in texts}
    if key == "case" and "suite" in points:
        suites = set(points["suite"])
        texts |= {
            case: label
            for (suite, case), label in _CASE_LABELS.items()
            if suite in suites and case in texts and label not in texts
        }
    if 0 in texts and _label(key, points) is LINK_RATE:
        texts[0] = "unlimited links"
    if key == "disk" and "none" in texts:
        texts["none"] = _storage_without_preset(points) or texts["none"]
    unused = unused_lengths(key, points)
    return texts | {value: text for value, text in unused.items() if value in texts}


def setting_phrases(
    key: str, values: Iterable[Any], services: Iterable[str] = ()
) -> dict[Any, str]:
    """Return a phrase for each value of a setting that is clear without a heading."""
    return _phrases(key, value_texts(key, values), set(services), _label(key, None))


def setting_phrases_among(
    key: str, values: Iterable[Any], points: pd.DataFrame, baseline: Baseline
) -> dict[Any, str]:
    """Like `setting_phrases`, with the texts of `value_texts_among`."""
    texts = value_texts_among(key, values, points, baseline)
    return _phrases(key, texts, set(points.get("service", ())), _label(key, points))


def _phrases(
    key: str, texts: Mapping[Any, str], services: set[str], label: Label
) -> dict[Any, str]:
    words = {"noun": setting_noun(key, services), "item": sized_item(services)}
    result = {}
    for value, text in texts.items():
        if (key, value) in _SPECIAL_VALUES:
            result[value] = text
        elif (key, value) in _OWN_PHRASES:
            result[value] = _OWN_PHRASES[key, value]
        elif value in (CHOSEN, AUTO) and key != "case":
            result[value] = f"{words['noun']} {text}"
        else:
            ending = "" if value == 1 else "s"
            result[value] = label.phrase.format(value=text, s=ending, **words)
    return result


def setting_phrase(key: str, value: Any, services: Iterable[str] = ()) -> str:
    """Like `setting_phrases`, for a single value, such as "3 hosts"."""
    if (key, value) == ("clients", AUTO):
        value = CHOSEN
    return setting_phrases(key, [value], services)[value]


def step_phrase(start: str, end: str) -> str:
    """Return "from `start` to `end`", with quotes if their own words would blur where each ends."""
    if any(word in ("from", "to") or word.endswith(",") for word in f"{start} {end}".split()):
        return f'from "{start}" to "{end}"'
    return f"from {start} to {end}"


def load_phrase(row: RunOrPoint) -> str:
    """Return the load of a run or a point, such as "16 clients" or "500 requests/s"."""
    if row["arrival_rate_rps"]:
        return _number_text("arrival_rate_rps", row["arrival_rate_rps"])
    return setting_phrase("clients", row["clients"])


def unused_lengths(key: str, points: pd.DataFrame) -> dict[float, str]:
    """Return a text for a default warm-up or duration that only `until_steady` runs have."""
    if key not in ("warmup_s", "duration_s"):
        return {}
    default = getattr(RunConfig(), key)
    is_unused = set(points.loc[points[key] == default, "run_length"]) == {"until_steady"}
    return {default: "until steady"} if is_unused else {}


def _label(key: str, points: pd.DataFrame | None) -> Label:
    """Return the label of a setting, or of another column such as the folder or the region."""
    if key == UPLINK and points is not None and has_symmetric_links(points):
        return LINK_RATE
    if key in DECLARED:
        return DECLARED[key].label
    return Label("Sweep" if key == FOLDER else key.replace("_", " ").capitalize(), "{value}")


def _sweep_labels(baseline: Baseline) -> dict[str, str]:
    """Return the titles of two compared sweeps by folder, or their roles if a title is long."""
    titles = {name: format_value(title) for name, title in baseline.titles.items()}
    if all(len(title) <= _TITLE_LENGTH_MAX for title in titles.values()):
        return titles
    return dict(zip(titles, ("baseline", "this sweep"), strict=True))


def _storage_without_preset(points: pd.DataFrame) -> str:
    """Describe where the points with `disk = "none"` keep their log, or "" if that varies."""
    baseline = points[points["disk"] == "none"]
    is_durable = baseline["crash_model"] == "full"
    if not is_durable.any():
        return "memory (no sync)"
    if not is_durable.all() or baseline[["disk_sync_ms", "disk_mb_s"]].any(axis=None):
        return ""
    if (baseline["backend"] == "simulation").all():
        return f"unmodelled (0\N{EN DASH}{1e3 * DISK_SYNC_MAX_S:g} ms sync)"
    return "real disk" if (baseline["backend"] == "ray").all() else ""


def _value_text(key: str, value: Any) -> str:
    if (key, value) in _SPECIAL_VALUES:
        return _SPECIAL_VALUES[key, value]
    if value == CHOSEN:
        return AUTO
    if key == "slow_hosts":
        with suppress(ValueError):  # Stored results can hold any text.
            return ", ".join(each.text for each in parse_slow_hosts(value))
    if isinstance(value, str):
        return _name_text(key, value)
    return _number_text(key, value)


def _number_text(key: str, value: float) -> str:
    if key.endswith("_fraction"):
        return f"{100 * value:,.10g}%"
    if unit_label(key) == "bytes":
        return _bytes_text(value)
    if unit_label(key) == "Mbit/s" and value >= 1000:
        return f"{value / 1000:,.12g} Gbit/s"
    return f"{format_value(value)} {unit_label(key)}".strip()


def _name_text(key: str, value: str) -> str:
    match key:
        case "protocol":
            text = protocol_name(value)
        case "hosts_down":
            text = f"{'hosts' if ' ' in value else 'host'} {listed(format_value(value).split())}"
        case "reads_from" | "lagging_replicas":
            text = (READS | _LAGGING_REPLICAS).get(value, value)
        case "region":
            text = place_name(value)
        case "tuned":
            text = "tuned for the peak"
        case "workload":
            text = value.upper().replace("-", " ")
        case _:
            text = format_value(value)
    return text


def _bytes_text(size: float) -> str:
    """Return a size exactly, in the unit that needs the fewest digits."""
    exact = [f"{size // scale:,.0f} {name}" for name, scale in _BYTE_UNITS if size % scale == 0]
    if size and exact:
        return min(exact, key=lambda text: len(text.split()[0]))
    return f"{format_value(size)} B"
