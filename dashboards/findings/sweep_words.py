"""Puts the settings of a sweep into words: what was varied, and where a result holds."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from dashboards.findings.sweep import Settings, Sweep
from dashboards.findings.trends import Trend
from dashboards.style import theme
from dashboards.style.phrases import READS, either
from dashboards.style.setting_labels import sized_item
from experiments.results.estimates.peaks import CHOSEN
from experiments.results.word_lists import listed
from experiments.suite import AUTO
from experiments.suite.run_config import format_value

_NOUNS = {
    "replicas": "the number of hosts",
    "clients": "the number of clients",
    "arrival_rate_rps": "the offered load",
    "request_bytes": "the {item} size",
    "batch_bytes_max": "the batch size",
    "network_delay_ms": "the network delay",
    "faults": "the fault",
    "reads_from": "the read path",
    "protocol_options": "the choice of options",
    "regions": "the choice of regions",
    "egress_mbit_s": "the uplink rate",
    "ingress_mbit_s": "the downlink rate",
    "tuned": "the search for the peak",
    **{key: f"the {key}" for key in ("backend", "case", "disk", "profile", "service")},
    **{key: f"the {key}" for key in ("transport", "window", "workload")},
}
"""What sentences call a setting. The others keep their names."""

_PHRASES = {
    "replicas": "{value} hosts",
    "clients": "{value} clients",
    "arrival_rate_rps": "{value} requests/s offered",
    "request_bytes": "{item}s of {value} bytes",
    "batch_bytes_max": "batches of up to {value} bytes",
    "network_delay_ms": "a network delay of {value} ms",
    "egress_mbit_s": "uplinks of {value} Mbit/s",
    "ingress_mbit_s": "downlinks of {value} Mbit/s",
    "faults": 'the fault "{value}"',
    "regions": 'the regions "{value}"',
    "protocol_options": 'the options "{value}"',
    "case": 'the case "{value}"',
}
"""The words for a setting with its value, to follow "with". The others read "key = value"."""

_SPECIAL_VALUES: Mapping[tuple[str, Any], str] = {
    ("replicas", 1): "1 host",
    ("clients", 1): "1 client",
    ("arrival_rate_rps", 0): "closed-loop clients",
    ("egress_mbit_s", 0): "unlimited uplinks",
    ("ingress_mbit_s", 0): "unlimited downlinks",
    ("faults", ""): "no faults",
    ("regions", ""): "no regions",
    ("case", ""): "the unnamed case",
    ("protocol_options", ""): "the default options",
    ("tuned", ""): "no search for the peak",
    **{("reads_from", value): f"reads {words}" for value, words in READS.items()},
}

NAMED_MAX = 2
"""A sentence names up to so many combinations. It counts more."""


class SweepWords:
    """The phrases about one sweep."""

    def __init__(self, sweep: Sweep) -> None:
        self._sweep = sweep
        self._item = sized_item(curve.records[0]["service"] for curve in sweep.curves)

    def nouns(self, keys: Iterable[str], conjunction: str = "and") -> str:
        """Name settings, such as "the number of hosts and the request size"."""
        return listed((_NOUNS.get(key, key).format(item=self._item) for key in keys), conjunction)

    def scope(self) -> str:
        """Return what was varied, such as "as the window varies". It claims no effect."""
        varied = self._sweep.varied
        if varied == ["case"]:
            return "across the cases"
        return f"as {self.nouns(varied)} {'varies' if len(varied) == 1 else 'vary'}"

    def where(self, settings: Settings) -> str:
        """Return a phrase such as "with 3 hosts and disk = ssd"; "" without settings."""
        return self._where({key: [value] for key, value in settings.items()})

    def opening(self, settings: Settings) -> str:
        """Return `where` as the beginning of a sentence, with its comma."""
        return f"{upper_first(self.where(settings))}, " if settings else ""

    def shared(self) -> Settings:
        """Return what all combinations share, if the sweep is only a part of its study."""
        varied = self._sweep.varied
        first = self._sweep.combinations[0].settings
        return {key: value for key, value in first.items() if key not in varied}

    def place(self, settings: Settings) -> str:
        """Return `where` a combination is within the sweep."""
        return self.where({key: settings[key] for key in self._sweep.varied})

    def places(
        self,
        some: Sequence[Settings],
        named_max: int = NAMED_MAX,
        everywhere: str = "in any combination",
    ) -> str:
        """Return where several combinations are, by as few settings as select them."""
        total = len(self._sweep.combinations)
        if len(some) == total:
            return everywhere
        keys, selection = self._sweep.selection(some)
        is_short = len(selection) <= named_max
        if len(keys) == 1 and (is_short or not isinstance(selection[0][0], str)):
            return self._where({keys[0]: [value for (value,) in selection]})
        if is_short:
            return ", or ".join(
                self.where(dict(zip(keys, each, strict=True))) for each in selection
            )
        rest = [each.settings for each in self._sweep.combinations if each.settings not in some]
        if len(rest) == 1:
            return f"{everywhere}, except {self.place(rest[0])}"
        return f"in {len(some)} of {total} combinations, such as {self.place(some[0])}"

    def trends(self, by_setting: Mapping[str, Trend]) -> str:
        """Return a predicate such as "falls as the window increases"; "" without trends."""
        keys_by_trend = defaultdict(list)
        for key, trend in by_setting.items():
            keys_by_trend[trend].append(key)
        return ", and ".join(
            f"{trend.value} as {self.nouns(keys, 'or')} increases"
            for trend, keys in keys_by_trend.items()
        )

    def own_settings(self) -> str:
        """Return a sentence on the settings in which the protocols differ; "" if they do not."""
        clauses = [
            f"{theme.protocol_name(protocol)} ran {self.where(settings)}"
            for protocol, settings in self._sweep.own_settings.items()
        ]
        return f"The settings differ: {'; '.join(clauses)}." if clauses else ""

    def gaps(self) -> str:
        """Return where protocols have no valid run; "" if all have one in every combination."""
        names_by_place = defaultdict(list)
        for protocol in self._sweep.protocols:
            if some := [
                settings for settings, has in self._sweep.combinations if protocol not in has
            ]:
                names_by_place[self.places(some)].append(theme.protocol_name(protocol))
        return " ".join(
            f"There is no result for {either(names)} {where}."
            for where, names in names_by_place.items()
        )

    def _where(self, values: Mapping[str, Sequence[Any]]) -> str:
        case = f"in {self._phrase('case', values['case'])}" if "case" in values else ""
        others = listed(self._phrase(key, each) for key, each in values.items() if key != "case")
        return f"{case} with {others}".strip() if others else case

    def _phrase(self, key: str, values: Sequence[Any]) -> str:
        """Return a setting with one of some values, such as "3 or 5 hosts"."""
        if len(values) == 1 and (key, values[0]) in _SPECIAL_VALUES:
            return _SPECIAL_VALUES[key, values[0]]
        if key == "tuned":
            return "a search for the peak"
        if len(values) > 1 and any(isinstance(value, str) or not value > 0 for value in values):
            return either(self._phrase(key, [value]) for value in values)
        if values[0] == CHOSEN:
            return f"{key} = {AUTO}"
        pattern = _PHRASES.get(key, f"{key} = {{value}}")
        return pattern.format(value=either(map(format_value, values)), item=self._item)


def upper_first(text: str) -> str:
    """Return a text with a capital first letter, and the others as they are."""
    return text[:1].upper() + text[1:]
