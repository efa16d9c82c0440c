"""The plan of `load = "auto"`: find each peak, then offer all protocols the same request rates.

The steps are the peaks, the reference rate, and the other rates in ascending order. A protocol's
curve ends at its first overload. With a latency limit, the probes of `rate_search` follow.

The rates follow from the earliest run at each peak, so they stay the same when the suite resumes or
gets more repeats, unless one of these corrects the peak. A finished suite keeps the rates that it
has, even if they were chosen by another rule.
"""

import math
import statistics
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, zip_longest
from operator import attrgetter

from msgspec.structs import replace

from experiments.analysis.reference_rate import reference_rate_rps
from experiments.runner.plan import Forecast
from experiments.runner.planning import margins
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.rates import NEAR_PEAK_SHARE, curve_rates_rps
from experiments.runner.search.peak_search import PeakPlan, Search, with_points
from experiments.runner.search.rate_search import PROBES_MEAN, RateSearch
from experiments.schema.peak_roles import RATE
from experiments.schema.rows import Run
from experiments.storage.answers import Answers
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.expansion import NearPeak
from experiments.suite.run_config import WINDOWS, RunConfig, config_of

_RATE = "arrival_rate_rps"
_windows = attrgetter(*WINDOWS)


class EqualLoadPlan(PeakPlan):
    """Searches the peaks with closed-loop clients. Its `suite_at_peaks` adds the open loops."""

    def __init__(self, suite: Suite, answers: Answers) -> None:
        super().__init__(replace(suite.without(_RATE), loads_below_peak=0), answers)
        self._asked = suite
        self._rate_search = RateSearch(suite, answers.rows)
        self._final_rates = self._stored_rates()
        self._open_loops = self._forecast_open_loops() if self.ready() else [*self.after_steps()]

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
            for repeat in range(self.suite.repeats)
        ]
        return [*known, *self.after_steps()]

    def after_steps(self) -> Iterator[Forecast]:
        """Yield the probes that are expected, but not yet chosen."""
        for search, curve in self._fixed_curves().items() if self.suite.p99_limit_ms else ():
            peak_rps, probes = _expected_peak_rps(search), self._probes(search, curve)
            runs = self.suite.repeats * (PROBES_MEAN - len(probes))
            if runs > 0 and not all(map(self._rate_search.measured, [*curve, *probes])):
                typical = run_of(self.suite, search.at_rate(peak_rps, NEAR_PEAK_SHARE * peak_rps))
                yield Forecast(typical, runs, may_grow=True, may_be_stored=True)

    def with_earlier_results(self, runs: Iterable[RunSpec]) -> list[RunSpec]:
        """Tell each open loop near a peak between which windows its pilots should look."""
        hints = {
            run_of(self.suite, point, repeat).run_id: near_peak
            for search, curve in self._curves().items()
            for point, near_peak in _near_peak(search, curve)
            for repeat in range(self.suite.repeats)
        }
        return [run._replace(near_peak=hints.get(run.run_id)) for run in runs]

    def _curves(self) -> dict[Search, list[RunConfig]]:
        """Return the open loops of each search that has not failed."""
        curves = self._fixed_curves().items()
        return {search: curve + self._probes(search, curve) for search, curve in curves}

    def _probes(self, search: Search, curve: Sequence[RunConfig]) -> list[RunConfig]:
        # Further repeats may move a final curve's p99 across the limit.
        if not self.suite.p99_limit_ms or (self._final_rates and not search.stored.has_new_runs):
            return []
        at_rate = partial(search.at_rate, _expected_peak_rps(search))
        return list(self._rate_search.probes(search.peak, curve, at_rate))

    def _stored_rates(self) -> dict[Search, list[float]]:
        """Return the rates with which this suite has finished; none if any peak has changed."""
        found = (search for search in self.searches if not math.isnan(_expected_peak_rps(search)))
        rates_rps = {search: search.stored.final_loads(RATE, search.peak) for search in found}
        return rates_rps if all(rates_rps.values()) else {}

    def _fixed_curves(self) -> dict[Search, list[RunConfig]]:
        """Return the open loops that the peaks or the user determine, or that are final."""
        peaks_rps = {search: _expected_peak_rps(search) for search in self.searches}
        found = {search: rps for search, rps in peaks_rps.items() if not math.isnan(rps)}
        if not found:
            return {}
        if self._final_rates:
            return {
                search: [search.at_rate(found[search], rate_rps) for rate_rps in rates_rps]
                for search, rates_rps in self._final_rates.items()
            }
        # Hosts without a peak get only the rates that all curves share.
        lowest_rps = min(found.values())
        ends_rps = [rps if search.has_peak else lowest_rps for search, rps in found.items()]
        curves = {}
        for search, rates_rps in zip(found, self._automatic_rates_rps(ends_rps), strict=True):
            given = [float(rate) for rate in self._asked.values_of(_RATE, search.peak.case) if rate]
            if given:
                curves[search] = [search.at_rate(found[search], rate_rps) for rate_rps in given]
            else:
                curves[search] = list(_up_to_overload(search, found[search], rates_rps))
        return curves

    def _automatic_rates_rps(self, peaks_rps: Sequence[float]) -> list[list[float]]:
        """Return the rates for each peak: a whole curve if only the protocol varies."""
        reference_rps = reference_rate_rps(peaks_rps, self.suite.reference_rate_rps)
        if not self.suite.varies_only_protocol():
            return [[reference_rps]] * len(peaks_rps)
        return [[reference_rps, *rates_rps] for rates_rps in curve_rates_rps(peaks_rps)]


def _near_peak(search: Search, curve: Sequence[RunConfig]) -> Iterator[tuple[RunConfig, NearPeak]]:
    """Yield each point of a curve that is near the peak, with the runs that bound its windows."""
    peak, peak_rps, previous = search.peak, _expected_peak_rps(search), None
    for point in sorted(curve, key=attrgetter(_RATE)):
        if search.has_peak and point.arrival_rate_rps >= NEAR_PEAK_SHARE * peak_rps:
            yield point, NearPeak(peak, previous)
        measured = next(map(config_of, search.valid_rows(point)), peak)
        if _windows(measured) != _windows(peak):
            previous = measured


def _up_to_overload(
    search: Search, peak_rps: float, rates_rps: Sequence[float]
) -> Iterator[RunConfig]:
    """Yield the open loop at each ascending rate, until a first repeat is overloaded."""
    repeats_rps = [row["throughput_rps"] for row in search.valid_rows(search.peak)]
    shown_peak_rps = statistics.median(repeats_rps or [math.inf])
    for rate_rps in rates_rps:
        if rate_rps > shown_peak_rps:  # The first repeat of the peak was an outlier.
            return
        yield (point := search.at_rate(peak_rps, rate_rps))
        if any(row["overloaded"] > 0 for row in search.valid_rows(point)[:1]):
            return


def _expected_peak_rps(search: Search) -> float:
    """Return the peak of a search or, before its first trial, a guess."""
    if search.trials:
        return search.peak_rps
    return expected_load(search.peak).rate_rps if search.peak.is_modelled else margins.SYSTEM_RPS
