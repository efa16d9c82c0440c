"""Translates a YCSB (Yahoo! Cloud Serving Benchmark) workload file into our settings.

The file has *properties*, such as `readproportion=0.5`. Our key-value workload cannot honour all
of them, and a warning lists the *deviations*.

`expand` replaces the path in the setting `workload` by the translation, as in "mine: service=kv
kv_keys=5000". So the content is part of the id of a run, and no other machine needs the file.
"""

import logging
import os
import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path

from actors.notation.spelling import is_number, parse_number
from actors.notation.text_files import YCSB_FILE, decode
from actors.operating_system import expand_home
from actors.protocols.config import SCANNED_KEYS_MAX
from actors.services.kv_workload import FIELDS
from actors.services.workloads import WORKLOADS, Settings
from experiments.errors import brief

_PROPERTY = re.compile(r"^[ \t]*([^#!\s=:]+)(?:[ \t]*[=:]|[ \t])(.*)$", re.MULTILINE)
"""A line that is no comment: a key, then "=", ":" or a space, then a value."""

_NUMBER = re.compile(r"(\d{1,18}\.?\d*|\.\d+)([eE]-?\d)?")
"""A decimal number that is not negative, perhaps with an exponent of one digit."""

_READS = {"read": "get", "scan": "scan"}
_WRITES = {"update": "update", "insert": "insert", "readmodifywrite": "read_and_update"}
"""For each of YCSB's operations, our value of `kv_reads` or `kv_writes`."""

_DEFAULTS = {
    "readproportion": "0.95",
    "updateproportion": "0.05",
    "fieldcount": "10",
    "fieldlength": "100",
    "requestdistribution": "uniform",
    "recordcount": "1000",
}
"""The defaults of YCSB's core workload. YCSB has none for `recordcount`, so that one is ours."""

_KEY_DISTRIBUTIONS: Mapping[str, Settings] = {
    "uniform": {},
    "zipfian": {key: WORKLOADS["ycsb-a"][key] for key in ("kv_zipf_skew", "kv_popular_keys")},
    "latest": {key: WORKLOADS["ycsb-d"][key] for key in ("kv_zipf_skew", "kv_popular_keys")},
}
_FIXED_PROPERTIES = {
    "readallfields": "true",
    "fieldlengthdistribution": "constant",
    "scanlengthdistribution": "uniform",
    "minscanlength": "1",
}
"""Properties that cannot be chosen, with the values that our workloads have."""

_YCSB_SCANNED_KEYS_MAX = 1000
"""The longest scan of YCSB if a file has no `maxscanlength`."""

_WHOLE_WRITES = {"update": "put", "read_and_update": "exchange"}
"""For each write of one field, the write that replaces the whole record."""

_log = logging.getLogger(__name__)


def is_own(setting: str) -> bool:
    """Return whether a value of `workload` is a file, or the content of one."""
    # YCSB's own files have names without a suffix, such as workloada.
    is_path = any(character in setting for character in ":./") or os.path.isfile(setting)
    return is_path and setting not in WORKLOADS


def is_expanded(setting: str) -> bool:
    """Return whether a value of `workload` is the content of a file."""
    return ": service=kv " in setting


def settings_of(setting: str) -> Settings:
    """Return the settings that a stored value of `workload` means; KeyError if there are none."""
    _, colon, pairs = setting.partition(":")
    if not colon:
        return WORKLOADS[setting]
    settings: dict[str, str | float] = {}
    for pair in pairs.split():
        key, _, value = pair.partition("=")
        settings[key] = parse_number(value) if is_number(value) else value
    return settings


def expand(setting: str) -> str:
    """Return the value of `workload` for a file, or for the content of one. Raise ValueError."""
    if is_expanded(setting):
        return setting
    path = expand_home(setting)
    try:
        content = YCSB_FILE.read(path)
    except OSError as error:
        raise ValueError(
            f"{error.strerror}; give a name, or a file of YCSB's properties"
        ) from error
    return _expand_text(path, decode(content, errors="replace"))


@cache  # A suite is read several times, and should warn once.
def _expand_text(path: Path, text: str) -> str:
    given = {key: value.strip() for key, value in _PROPERTY.findall(text)}
    if given.keys().isdisjoint(_DEFAULTS):
        raise ValueError("has none of YCSB's properties, such as readproportion=0.5")
    settings, deviations = _translate(_DEFAULTS | given)
    if deviations:
        _log.warning("%s: cannot be honoured: %s", path, brief("; ".join(deviations), 1000))
    name = " ".join(path.stem.replace(":", " ").split())
    pairs = " ".join(f"{key}={value}" for key, value in settings.items())
    return f"{name}: {pairs}"


def _translate(properties: Mapping[str, str]) -> tuple[Settings, list[str]]:
    """Return our settings for YCSB's properties, and where they deviate from these."""
    untranslated = dict(properties)  # Each property is removed when it is translated.
    read_proportions = _pop_proportions(untranslated, _READS)
    write_proportions = _pop_proportions(untranslated, _WRITES)
    total = sum(read_proportions.values()) + sum(write_proportions.values())
    if total == 0:
        raise ValueError("must have a proportion above 0")

    # Our workload has only one kind of read and one kind of write.
    read_kind = _most_frequent(read_proportions)
    write_kind = _most_frequent(write_proportions)
    field_count = int(_pop_number(untranslated, "fieldcount"))
    writes_all_fields = untranslated.pop("writeallfields", "").lower() == "true"
    if writes_all_fields or field_count == 1:
        write_kind = _WHOLE_WRITES.get(write_kind, write_kind)
    if field_count == 1:
        untranslated.pop("readallfields", None)  # Every read returns the whole record.
    settings: Settings = {
        "service": "kv",
        "kv_keys": int(_pop_number(untranslated, "recordcount")),
        "request_bytes": field_count * int(_pop_number(untranslated, "fieldlength")),
        "kv_get_fraction": round(sum(read_proportions.values()) / total, 9),
        "kv_reads": read_kind,
        "kv_writes": write_kind,
    }
    if untranslated["requestdistribution"] in _KEY_DISTRIBUTIONS:
        settings = {**settings, **_KEY_DISTRIBUTIONS[untranslated.pop("requestdistribution")]}

    deviations = [
        *_describe_merged_operations("reads", read_proportions),
        *_describe_merged_operations("writes", write_proportions),
    ]
    writes_one_field = write_kind in _WHOLE_WRITES and any(write_proportions.values())
    if writes_one_field and field_count != FIELDS:
        deviations.append(f"fieldcount={field_count}, so an update writes a tenth of a record")
    scan_length = untranslated.pop("maxscanlength", None)
    if read_kind == "scan" and scan_length != str(SCANNED_KEYS_MAX):
        asked_length = scan_length or f"{_YCSB_SCANNED_KEYS_MAX}, which is YCSB's default"
        deviations.append(
            f"maxscanlength={asked_length}, so a scan reads up to {SCANNED_KEYS_MAX} keys"
        )
    deviations += _describe_ignored_properties(untranslated)
    return settings, deviations


def _pop_proportions(
    untranslated: dict[str, str], operations: Mapping[str, str]
) -> dict[str, float]:
    """Remove the proportions of some of YCSB's operations, and return them by our names."""
    return {
        our_name: _pop_number(untranslated, f"{ycsb_name}proportion")
        for ycsb_name, our_name in operations.items()
    }


def _most_frequent(proportions: Mapping[str, float]) -> str:
    return max(proportions, key=lambda operation: proportions[operation])


def _pop_number(untranslated: dict[str, str], key: str) -> float:
    """Remove a property, and return its value; 0 if it is missing."""
    text = untranslated.pop(key, "0")
    if not _NUMBER.fullmatch(text):
        raise ValueError(f"{key} = {text}: must be a number from 0")
    return float(text)


def _describe_merged_operations(kind: str, proportions: Mapping[str, float]) -> Iterator[str]:
    """Yield a deviation if a file mixes several kinds of reads, or of writes. We have only one."""
    used = [operation for operation, proportion in proportions.items() if proportion > 0]
    if len(used) > 1:
        yield f"several kinds of {kind}, so all are {_most_frequent(proportions)}"


def _describe_ignored_properties(untranslated: Mapping[str, str]) -> Iterator[str]:
    """Yield each untranslated property, unless our workloads have its value anyway."""
    for key, value in untranslated.items():
        is_core = key == "workload" and value.endswith(".CoreWorkload")
        if not is_core and value.lower() != _FIXED_PROPERTIES.get(key):
            yield f"{key}={value}"
