"""The definition of a suite, as a TOML file gives it.

A suite has settings that all runs share (`base`), lists of values to combine (`axes`), and named
sets of settings (`cases`). Each combination is a point, which is run `repeats` times.
"""

import itertools
import math
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, Literal, Self

import msgspec
import tomli_w
from msgspec.structs import replace

from actors.cluster.links import Link
from actors.faults import schedule
from actors.notation.text_files import STORED_SUITE
from actors.protocols.config import CLIENTS_MAX
from actors.runtime.metrics import end_of_bin_s
from actors.services.kv_filling import starts_empty
from actors.systems.registry import find_protocol, is_system
from experiments.suite.derived import DERIVED, FOLLOWERS, SOURCES, derived_defaults, followers_of
from experiments.suite.fitted import fit
from experiments.suite.links import with_tied_downlink
from experiments.suite.run_config import (
    PLANNABLE,
    WINDOW_ERROR_MAX,
    RunConfig,
    RunLength,
    Value,
    can_end_early,
    conflicts,
    digest_own_files,
    implied,
    in_range,
)
from experiments.suite.toml_text import read_toml

_RECOVERY_TIMEOUTS = 2
"""A failover may take this many election timeouts, since the first election may fail."""

_RECOVERED_S = 2.0
"""A run with faults goes on for this long after its last failover, to show the recovery."""

AUTO = "auto"
"""In place of a value: the default, or what the planner or the search for the peak chooses."""


MAIN_MEASURES = (
    "throughput_rps", "latency_ms_p50", "latency_ms_p95", "latency_ms_p99", "latency_ms_p999",
    "latency_ms_mean", "unavailability_s", "cpu_us_per_request",
    "bytes_per_request", "bytes_per_request_leader_host",
    "messages_per_request", "messages_per_request_leader_host",
    "phase_ms_client", "phase_ms_to_host", "phase_ms_batching", "phase_ms_dissemination",
    "phase_ms_ordering", "phase_ms_execution", "phase_ms_to_client",
)  # fmt: skip
"""The measures by which the table of a sweep can compare its rows."""


PERCENTILE_COLUMNS = {
    "p50": "latency_ms_p50",
    "p95": "latency_ms_p95",
    "p99": "latency_ms_p99",
    "p99.9": "latency_ms_p999",
}
"""The column of each latency percentile, by name."""


def split_description(description: str) -> tuple[str, str]:
    """Return the first line of a suite's description, and its introduction as one paragraph."""
    summary, _, introduction = description.strip().partition("\n")
    return summary, " ".join(introduction.split())


def without_keys(keys: Collection[str], settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return a table of settings without some of them."""
    return {key: value for key, value in settings.items() if key not in keys}


def _with_derived_defaults(config: RunConfig, keys: Collection[str]) -> RunConfig:
    """Apply the derived defaults of some settings, as far as the protocol supports them.

    `FOLLOWERS` are left out: they count as given, so that a search leaves them alone.
    """
    sources = {key: getattr(config, key) for key in SOURCES if key not in FOLLOWERS}
    defaults = derived_defaults(sources)
    if "crash_model" in defaults:
        protocol = find_protocol(config.protocol)
        if defaults["crash_model"] not in protocol.crash_models or not protocol.is_replicated:
            del defaults["crash_model"]
    return replace(config, **{key: value for key, value in defaults.items() if key in keys})


def with_soft_quota(config: RunConfig, cores: float) -> RunConfig:
    """Return a point with a soft quota, unless its hosts are modelled or cannot have one."""
    limited = replace(config, soft_quota_cores=cores)
    return limited if config.has_real_hosts and not any(conflicts(limited)) else config


def _covering_faults(config: RunConfig) -> RunConfig:
    """Return a point whose duration covers its fault schedule, and the recovery after it."""
    last_s = time_s = 0.0
    for event in schedule.parse(config.faults):
        time_s = time_s * event.follows + (event.until_s or event.time_s)
        last_s = max(last_s, time_s)
    needed_s = last_s + _RECOVERY_TIMEOUTS * config.suspect_timeout_ms / 1e3 + _RECOVERED_S
    duration_s = in_range("duration_s", end_of_bin_s(max(needed_s, config.duration_s)))
    return fit(config, {"duration_s": duration_s})


QuotaRule = Literal["", "share", "fill"]
"""How a survey chooses a soft quota: not at all, as a share of the cores, or for `fills_cpu`."""


class Chosen(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """What Paxoscope has chosen for a whole suite, because the user left it open."""

    load: bool = False
    """Whether it has set `load = "auto"`, which then measures no curves."""
    clients: Annotated[int, msgspec.Meta(ge=0, le=CLIENTS_MAX)] = 0
    """The number of closed-loop clients, if the usual one would make the queues too long."""
    repeats: Annotated[int, msgspec.Meta(ge=0, le=1000)] = 0
    frames: bool = False
    """Whether the clients of unmodelled hosts send each request in a frame of its own."""
    cpus: bool = False
    """Whether unmodelled hosts get a core each, or else equal soft quotas."""
    store: bool = False
    """Whether the clients first fill a key-value store that would begin empty."""

    @property
    def settings(self) -> list[str]:
        """The settings of runs that these choices decide."""
        is_chosen = {
            "clients": self.load or self.clients,
            "requests_per_frame_max": self.frames,
            "soft_quota_cores": self.cpus,
            "kv_start": self.store,
        }
        return [key for key in is_chosen if is_chosen[key]]


class Survey(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """What the nodes allowed when a sweep began on unmodelled hosts."""

    can_pin: bool
    """Whether each host can have a physical core of its own, with one left for the clients."""
    client_actors_max: Annotated[int, msgspec.Meta(ge=1)]
    """How many client actors have a core each."""
    link_mbit_s: Annotated[float, msgspec.Meta(ge=0)] = 0.0
    """The lowest rate of a host's link, as measured or else as its node states; 0 = unknown."""
    soft_quota_cores: Annotated[float, msgspec.Meta(ge=0)] = 0.0
    """The quota that hosts get by the `quota_rule`; 0 = none."""
    request_bytes: Annotated[int, msgspec.Meta(ge=0)] = 0
    """The request size that `fills_link` uses; 0 = unknown."""
    failure: str = ""
    """Why the nodes or their links could not be surveyed."""
    links: tuple[Link, ...] = ()
    """The measured links of the largest run's nodes. One machine has none."""
    hosts: Annotated[int, msgspec.Meta(ge=0)] = 0
    """The hosts of the largest run. The survey does not hold for more."""
    quota_rule: QuotaRule = ""


class Suite(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A set of runs: each combination of the values of `axes`, over `base`, for each of `cases`."""

    name: str
    """The name of the result folder; by default, the file name."""
    description: str = ""
    """A one-line title. Any further lines introduce the output and the report."""
    subject: str = ""
    """The varied setting that the table compares; by default the first. Affects only display."""
    measure: str = ""
    """The metric that the table compares, such as `latency_ms_p99`."""
    percentile: str = "p99"
    """The latency percentile shown beside the median. Runs last long enough to measure it."""
    repeats: int = 0
    """The number of runs per point. If left out, 3 on Ray and 1 in the simulator."""
    precision: float = 0.0
    """Target half-width of a point's 95% intervals, in percent of its medians; 0 = no target."""
    repeats_max: int = 30
    """With a `precision`, the maximum number of runs per point. `repeats` is then the minimum."""
    peak: bool = False
    """Whether to find each point's peak throughput by tuning the settings that are not given."""
    loads_below_peak: int = 4
    """The number of lower client counts to measure for each peak."""
    load: Literal["", "auto"] = ""
    """With "auto", find each peak, then measure all protocols at the same request rates."""
    reference_rate_rps: float = 0.0
    """The reference rate of `load = "auto"`, if it is at most half the lowest peak; 0 = choose."""
    p99_limit_ms: float = 0.0
    """With `load = "auto"`, compare the highest request rates within this p99; 0 = the peaks."""
    fills_link: bool = False
    """With `load = "auto"`, whether a missing `request_bytes` is sized to fill the nodes' links."""
    fills_cpu: bool | None = None
    """If true, the soft quota is lowered until no link fills. If false, hosts get no quota."""
    preferred_quota_cores: float = 0.0
    """The soft quota that hosts get if the machine allows it, such as a parent's; 0 = choose."""
    p99_ms_max: float = math.inf
    """The highest p99 latency that `paxoscope tune` accepts."""
    survey: Survey | None = None
    """What the nodes allowed. Paxoscope keeps it in the folder's record; leave it out."""
    chosen: Chosen | None = None
    """What Paxoscope has chosen for the keys that were left open. It writes this; leave it out."""
    base: dict[str, Value] = {}
    """The settings of all runs."""
    axes: dict[str, list[Value]] = {}
    """The values to sweep, in all combinations."""
    cases: dict[str, dict[str, Value]] = {}
    """Named sets of settings that change together."""

    def __post_init__(self) -> None:
        is_one_line = len(self.name.splitlines()) == 1 and "\0" not in self.name
        if self.name in (".", "..") or "/" in self.name or not is_one_line:
            raise ValueError("`name` must be one line of text without a slash")
        if 0 < self.precision < 1:
            raise ValueError("`precision` must be at least 1%: latencies have an error of 0.9%")
        pairings = [each.get("pairing") for each in (self.base, *self.cases.values())]
        has_duets = "duet" in (*pairings, *self.axes.get("pairing", ()))
        if has_duets and (self.searches_peaks or self.precision):
            raise ValueError("`pairing` must be in_turn with `peak`, `load` or `precision`")

    @property
    def searches_peaks(self) -> bool:
        """Whether it begins with a search for the peak throughput of each point."""
        return self.peak or self.load == AUTO

    @property
    def is_tuned(self) -> bool:
        """Whether it is the suite of `paxoscope tune`, whose axes are choices and not points."""
        return self.p99_ms_max < math.inf

    @property
    def lacks_request_size(self) -> bool:
        """Whether it `fills_link`, and leaves the request size to a survey."""
        is_given = any(self.values_of("request_bytes", case) for case in self.cases or [""])
        return self.fills_link and not is_given

    @property
    def surveyed_settings(self) -> dict[str, Value]:
        """The request size that its survey has chosen for `fills_link`, if any."""
        if self.survey and self.survey.request_bytes and self.lacks_request_size:
            return {"request_bytes": self.survey.request_bytes}
        return {}

    @property
    def quota_rule(self) -> QuotaRule:
        """How its survey chooses the soft quota of the hosts that leave it open."""
        return "fill" if self.fills_cpu else "share" if self.chosen and self.chosen.cpus else ""

    @property
    def quota_cores(self) -> float:
        """The default of `soft_quota_cores`, which its survey has chosen."""
        return self.survey.soft_quota_cores if self.survey and self.quota_rule else 0.0

    def as_asked(self) -> Self:
        """Return the suite without what Paxoscope has `chosen` for it."""
        has_chosen_load = self.chosen and self.chosen.load
        return replace(self, chosen=None, load="" if has_chosen_load else self.load)

    def values_of(self, key: str, case: str = "") -> list[Value]:
        """Return the values that the suite gives a setting in a case; none for the default."""
        if key in self.cases.get(case, {}):
            return [self.cases[case][key]]
        return self.axes.get(key) or ([self.base[key]] if key in self.base else [])

    def chooses_rates(self, case: str) -> bool:
        """Return whether `load = "auto"` chooses any of a case's request rates."""
        return bool(self.p99_limit_ms) or not any(self.values_of("arrival_rate_rps", case))

    def without(self, key: str) -> Self:
        """Return the suite with the default of a setting, also in its cases."""
        base, axes = without_keys([key], self.base), without_keys([key], self.axes)
        cases = {name: without_keys([key], case) for name, case in self.cases.items()}
        return replace(self, base=base, axes=axes, cases=cases)

    @property
    def default_folder(self) -> Path:
        """The folder of its results, unless another is chosen."""
        return Path("results") / self.name

    @property
    def repeats_min(self) -> int:
        """The number of runs per point, to which only a `precision` adds."""
        return self.repeats or (self.chosen and self.chosen.repeats) or 1

    @property
    def runs_per_point(self) -> int:
        """The maximum number of runs per point."""
        return max(self.repeats_min, self.repeats_max) if self.precision else self.repeats_min

    @property
    def point_count(self) -> int:
        """The number of points, counted without expanding the suite."""
        return sum(
            math.prod(len(values) for key, values in self.axes.items() if key not in case)
            for case in self.cases.values() or [{}]
        )

    def varies_only_protocol(self) -> bool:
        """Return whether each point has a different protocol."""
        default = [RunConfig().protocol]
        protocols = [self.values_of("protocol", case) or default for case in self.cases or [""]]
        return len(set(itertools.chain(*protocols))) == self.point_count

    @property
    def varying_settings(self) -> list[str]:
        """The names of the settings that distinguish its points."""
        if self.cases:
            return ["case", *self.axes]
        return list(self.axes)

    def points(self) -> Iterator[RunConfig]:
        """Yield the configuration of each point; cases vary slowest, then the first axis."""
        return (point for point, _ in self.asked())

    def asked(self) -> Iterator[tuple[RunConfig, frozenset[str]]]:
        """Yield each point as the suite describes it, and the names of the settings given."""
        # The digests of the user's own files make a run with changed code a different run.
        for point, keys in self.described():
            yield replace(point, own_files=digest_own_files(point)), keys

    def described(self) -> Iterator[tuple[RunConfig, frozenset[str]]]:
        """Like `asked`, but without the digests in `own_files`, so no user's file is read."""
        surveyed = self.surveyed_settings
        for case, given in self.given():
            settings = surveyed | followers_of(given) | given
            yield self._configure_point(case, settings), frozenset(settings)

    def given(self) -> Iterator[tuple[str, dict[str, Value]]]:
        """Yield each point's case, and the settings that the suite states for it."""
        cases = self.cases or {"": {}}  # A suite without cases has one that sets nothing.
        for case, settings_of_case in cases.items():
            axes = {key: self.axes[key] for key in self.axes if key not in settings_of_case}
            for values in itertools.product(*axes.values()):
                yield case, self.base | dict(zip(axes, values, strict=True)) | settings_of_case

    def _configure_point(self, case: str, settings: dict[str, Value]) -> RunConfig:
        """Return the given settings of a point, with the defaults that apply in this suite."""
        # A name such as a `profile` implies other settings. Those that are given take precedence.
        stated = with_tied_downlink(implied(settings) | settings | {"case": case})
        config = _with_derived_defaults(msgspec.convert(stated, RunConfig), DERIVED - stated.keys())
        config = self._with_chosen(config, stated.keys())
        if config.faults and "duration_s" not in stated:
            config = _covering_faults(config)
        if "run_length" not in settings:
            config = replace(config, run_length=self._default_run_length(config, settings))
        if not self.is_searched(config):
            has_pool = config.arrival_rate_rps and not is_system(config.protocol)
            keys = [key for key in PLANNABLE if has_pool or key != "clients"]
            config = replace(config, planned=" ".join(key for key in keys if key not in settings))

        return config

    def _with_chosen(self, config: RunConfig, stated: Collection[str]) -> RunConfig:
        """Return a point with what Paxoscope has chosen for the whole suite."""
        chosen = self.chosen or Chosen()
        if chosen.clients and "clients" not in stated and not config.arrival_rate_rps:
            config = replace(config, clients=chosen.clients)
        if chosen.frames and "requests_per_frame_max" not in stated and config.has_real_hosts:
            config = replace(config, requests_per_frame_max=1)
        if chosen.store and "kv_start" not in stated and starts_empty(config):
            config = replace(config, kv_start="filled")
        if self.quota_cores and "soft_quota_cores" not in stated and not config.cores_per_host:
            config = with_soft_quota(config, self.quota_cores)
        return config

    def is_searched(self, config: RunConfig) -> bool:
        """Return whether a search, rather than the planner, chooses what a point leaves unset."""
        return self.searches_peaks and not config.faults

    def _default_run_length(self, config: RunConfig, given: Collection[str]) -> RunLength:
        """Return when a run ends. Ending early adds an error, which a precision must allow."""
        if not can_end_early(config) or 0 < self.precision < 100 * WINDOW_ERROR_MAX:
            return "fixed"
        has_length = "warmup_s" in given or "duration_s" in given
        if config.backend == "simulation" and not (self.is_searched(config) or has_length):
            return "until_steady"
        return "as_needed" if self.precision else "fixed"

    def to_toml(self) -> str:
        """Return the suite as `load_suite` reads it."""
        return tomli_w.dumps(msgspec.to_builtins(self))

    @classmethod
    def from_toml(cls, text: str) -> Self:
        """Return the suite that `to_toml` wrote, maybe on another machine; raises ValueError.

        Its settings are not checked, since they may need files that are missing here.
        """
        STORED_SUITE.check(len(text))
        return msgspec.convert(read_toml(text), cls)
