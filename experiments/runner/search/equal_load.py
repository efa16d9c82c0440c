"""The plan of `load = "auto"`: find each peak, then offer all protocols the same request rates.

The steps are the peaks, the reference rate (`light_rate`), and the other rates in ascending order.
A protocol's curve ends at its first overload. With a latency limit, the probes of `rate_search`
follow.

The rates follow from the earliest run at each peak, so they stay the same when the suite resumes or
gets more repeats, unless a repeat corrects the peak. A curve keeps each rate that its folder has
measured, so a suite with other points or another limit only adds rates.
"""

import math
import statistics
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, zip_longest
from operator import attrgetter

from msgspec.structs import replace

from experiments.runner.plan import Forecast
from experiments.runner.planning.rates import CURVE_SHARES, curve_rates_rps, is_near
from experiments.runner.search.light_rate import has_model, light_limit_rps, light_rate_rps
from experiments.runner.search.peak_search import PeakPlan, Search, with_points
from experiments.runner.search.rate_search import PROBES_MEAN, RateSearch
from experiments.schema.measures import MEDIAN, P99
from experiments.schema.peak_roles import RATE
from experiments.schema.rates import half_peak_rate_rps
from experiments.schema.rows import Run, cell
from experiments.storage.history import History
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.definition import PERCENTILE_COLUMNS
from experiments.suite.expansion import WalkStart
from experiments.suite.run_config import RunConfig, config_of

_RATE = "arrival_rate_rps"

CURVE_QUOTA_CORES_MIN = 0.1
"""A smaller soft quota gets no whole curve: small batches use it up at nearly any rate.

The latency then drifts for many seconds, and says more about the quota than about the protocol.
"""


class EqualLoadPlan(PeakPlan):
    """Searches the peaks with closed-loop clients. Its `suite_at_peaks` adds the open loops."""

    def __init__(self, suite: Suite, history: History, *, retries_trials: bool = False) -> None:
        closed_loops = replace(suite.without(_RATE), loads_below_peak=0)
        super().__init__(closed_loops, history, retries_trials=retries_trials)
        self._asked = suite
        self._rate_search = RateSearch(suite, history)
        self._folder_rate_rps = history.reference_rate_rps
        self._open_loops = self._forecast_open_loops() if self.ready() else [*self.after_steps()]

    @property
    def reference_rate_rps(self) -> float:
        """The suite's preferred rate, or else a light one; 0 if the suite gives its rates."""
        peaks_rps = self._peaks_rps()
        if all(map(self._given_rps, peaks_rps)):
            return 0.0
        preferred_rps = self.suite.reference_rate_rps
        if half_peak_rate_rps(peaks_rps.values(), preferred_rps) == preferred_rps:
            return preferred_rps
        light_rps = light_rate_rps(peaks_rps)
        # A lower rate is light too. So the folder keeps its rate if the suite loses a slow point.
        is_measured = any(self._folder_rate_rps in each.stored_loads(RATE) for each in peaks_rps)
        return min(light_rps, self._folder_rate_rps) if is_measured else light_rps

    def known_points(self) -> Iterator[RunConfig]:
        """Add the open loops at the rates that the peaks so far suggest."""
        return chain(super().known_points(), *self._curves().values())

    def steps(self) -> list[list[RunConfig]]:
        """Return the peaks so far and, once all are known, the n-th rate of each curve."""
        curves = () if self.ready() else self._curves().values()
        return super().steps() + [list(filter(None, step)) for step in zip_longest(*curves)]

    def suite_at_peaks(self) -> Suite:
        """Return the suite that the user asked for, with the points of all `steps`."""
        return with_points(self._asked, chain(*self.steps()))

    def tell(self, run: RunSpec, row: Run) -> None:
        """Record a trial. The end of the last search fixes the rates."""
        super().tell(run, row)
        if not self.ready():
            self._open_loops = self._forecast_open_loops()

    def forecast(self) -> list[Forecast]:
        """Return the remaining work, with open loops at the rates that the peaks suggest."""
        return super().forecast() + self._open_loops

    def _forecast_open_loops(self) -> list[Forecast]:
        known = [
            Forecast(run_of(self.suite, point, repeat), may_grow=True, may_be_stored=True)
            for point in chain(*self._curves().values())
            for repeat in range(self.suite.repeats_min)
        ]
        return [*known, *self.after_steps()]

    def after_steps(self) -> Iterator[Forecast]:
        """Yield the probes that are expected, but not yet chosen."""
        for search, curve in self._fixed_curves().items() if self.suite.p99_limit_ms else ():
            peak_rps, probes = _expected_peak_rps(search), self._probes(search, curve)
            runs = self.suite.repeats_min * (PROBES_MEAN - len(probes))
            if runs > 0 and not all(map(self._rate_search.measured, [*curve, *probes])):
                typical = run_of(self.suite, search.at_rate(peak_rps, CURVE_SHARES[1] * peak_rps))
                yield Forecast(typical, runs, may_grow=True, may_be_stored=True)

    def with_earlier_results(self, runs: Iterable[RunSpec]) -> list[RunSpec]:
        """Tell each open loop what the lower rates of its curve say about its windows."""
        reference_rps = self.reference_rate_rps
        starts = {
            run_of(self.suite, point, repeat).run_id: start
            for search, curve in self._curves().items()
            for point, start in self._walk(search, curve, reference_rps)
            for repeat in range(self.suite.repeats_min)
        }
        return [run._replace(walk=starts.get(run.run_id)) for run in runs]

    def _walk(
        self, search: Search, curve: Sequence[RunConfig], reference_rps: float
    ) -> Iterator[tuple[RunConfig, WalkStart]]:
        """Yield the points of a curve with the start of their window walk."""
        tail_measures = {*PERCENTILE_COLUMNS.values()} - {MEDIAN}
        by_p99 = bool(self.suite.p99_limit_ms) or self.suite.measure in tail_measures
        light_rps = light_limit_rps(search, _expected_peak_rps(search))
        start = WalkStart(search.peak, None, 0.0, by_p99, is_light=False)
        for point in sorted(curve, key=attrgetter(_RATE)):
            # Without a model, only the reference rate is checked by its counters.
            is_checked = has_model(search) or point.arrival_rate_rps == reference_rps
            is_light = is_checked and point.arrival_rate_rps <= light_rps
            yield point, start._replace(is_light=is_light)
            for row in search.valid_rows(point)[:1]:
                start = start._replace(below=config_of(row))
                if not search.has_real_cpus:  # Otherwise no pilot's latency is comparable.
                    start = start._replace(below_latency_ms=cell(row, P99 if by_p99 else MEDIAN))

    def _curves(self) -> dict[Search, list[RunConfig]]:
        """Return the open loops of each search that has not failed."""
        curves = self._fixed_curves().items()
        return {search: curve + self._probes(search, curve) for search, curve in curves}

    def _probes(self, search: Search, curve: Sequence[RunConfig]) -> list[RunConfig]:
        """Return a search's stored rates that are not on its fixed curve, and its next probe."""
        if not self._asked.chooses_rates(search.peak.case):
            return []
        at_rate = partial(search.at_rate, _expected_peak_rps(search))
        stored_rps = search.stored_loads(RATE) - {point.arrival_rate_rps for point in curve}
        stored = [at_rate(rate_rps) for rate_rps in sorted(stored_rps)]
        if not self.suite.p99_limit_ms:
            return stored
        return [*stored, *self._rate_search.probes(search.peak, [*curve, *stored], at_rate)]

    def _peaks_rps(self) -> dict[Search, float]:
        """Return the peak of each search that has not failed."""
        peaks_rps = {search: _expected_peak_rps(search) for search in self.searches}
        return {search: rps for search, rps in peaks_rps.items() if not math.isnan(rps)}

    def _given_rps(self, search: Search) -> list[float]:
        return [float(rate) for rate in self._asked.values_of(_RATE, search.peak.case) if rate]

    def _fixed_curves(self) -> dict[Search, list[RunConfig]]:
        """Return the open loops that the peaks or the user determine."""
        if not (peaks_rps := self._peaks_rps()):
            return {}
        reference_rps = self.reference_rate_rps
        automatic = self._automatic_rates_rps(peaks_rps, reference_rps)
        curves = {}
        for search, peak_rps in peaks_rps.items():
            given_rps = self._given_rps(search)
            points = (
                search.at_rate(peak_rps, rate_rps, is_reference=rate_rps == reference_rps)
                for rate_rps in given_rps or automatic[search]
            )
            curves[search] = list(points if given_rps else _up_to_overload(search, points))
        return curves

    def _automatic_rates_rps(
        self, peaks_rps: Mapping[Search, float], reference_rps: float
    ) -> dict[Search, list[float]]:
        """Return the ascending rates for each peak: a whole curve if only the protocol varies.

        A suite that leaves its load open gets no curve. All get the reference rate, and the suite's
        preferred rate, which a baseline may have.
        """
        # Hosts without a peak get only the rates that all curves share.
        lowest_rps = min(peaks_rps.values())
        ends_rps = [rps if search.has_peak else lowest_rps for search, rps in peaks_rps.items()]
        shared_rps = {reference_rps, self.suite.reference_rate_rps} - {0.0}
        is_whole = self.suite.varies_only_protocol() and all(map(_has_curve, peaks_rps))
        is_whole &= bool(self.suite.as_asked().load)
        own_rps = curve_rates_rps(ends_rps) if is_whole else [[] for _ in ends_rps]
        return {
            search: sorted({*shared_rps, *_unless_near_stored(search, rates_rps)})
            for search, rates_rps in zip(peaks_rps, own_rps, strict=True)
        }


def _unless_near_stored(search: Search, rates_rps: Iterable[float]) -> Iterator[float]:
    """Yield the rates, except new ones that a stored rate of the search stands in for."""
    stored_rps = search.stored_loads(RATE)
    for rate_rps in rates_rps:
        if rate_rps in stored_rps or not any(is_near(rate_rps, each) for each in stored_rps):
            yield rate_rps


def _has_curve(search: Search) -> bool:
    return not 0 < search.peak.soft_quota_cores < CURVE_QUOTA_CORES_MIN


def _up_to_overload(search: Search, points: Iterable[RunConfig]) -> Iterator[RunConfig]:
    """Yield the open loops of ascending rates, until a first repeat is overloaded."""
    repeats_rps = [row["throughput_rps"] for row in search.valid_rows(search.peak)]
    shown_peak_rps = statistics.median(repeats_rps or [math.inf])
    for point in points:
        if point.arrival_rate_rps > shown_peak_rps:  # The first repeat of the peak was an outlier.
            return
        yield point
        if any(row["overloaded"] > 0 for row in search.valid_rows(point)[:1]):
            return


def _expected_peak_rps(search: Search) -> float:
    """Return the peak of a search or, before its first trial, a guess."""
    return search.peak_rps if search.trials else search.guessed_peak_rps
