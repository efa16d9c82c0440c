"""The plan of `load = "auto"`: find each peak, then offer all protocols the same request rates.

The steps are the peaks, the reference rate, and the other rates in ascending order. A protocol's
curve ends at its first overload. The rates are a function of the earliest run at each peak, so they
stay the same when the suite resumes or gets more repeats, unless one of these corrects the peak.
"""

import math
import statistics
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, zip_longest

from msgspec.structs import replace

from experiments.analysis.reference_rate import reference_rate_rps
from experiments.runner.plan import Forecast
from experiments.runner.planning import margins
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.rates import curve_rates_rps
from experiments.runner.search.peak_search import PeakPlan, Search, with_points
from experiments.schema.rows import Run
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.run_config import RunConfig

_RATE = "arrival_rate_rps"


class EqualLoadPlan(PeakPlan):
    """Searches the peaks with closed-loop clients. Its `suite_at_peaks` adds the open loops."""

    def __init__(self, suite: Suite, rows: Mapping[str, Run]) -> None:
        super().__init__(replace(suite.without(_RATE), loads_below_peak=0), rows)
        self._asked = suite
        self._open_loops = self._forecast_open_loops() if self.ready() else []

    def steps(self) -> list[list[RunConfig]]:
        """Return the peaks so far and, once all are known, the n-th rate of each curve."""
        curves = () if self.ready() else self._curves()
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
        return [
            Forecast(run_of(self.suite, point, repeat), may_grow=True, may_be_stored=True)
            for point in chain(*self._curves())
            for repeat in range(self.suite.repeats)
        ]

    def _curves(self) -> Iterator[list[RunConfig]]:
        """Yield the open loops of each search, unless it has failed."""
        peaks_rps = {search: _expected_peak_rps(search) for search in self.searches}
        found = {search: rps for search, rps in peaks_rps.items() if not math.isnan(rps)}
        if not found:
            return
        automatic = self._automatic_rates_rps(list(found.values()))
        for (search, peak_rps), rates_rps in zip(found.items(), automatic, strict=True):
            given = [float(rate) for rate in self._asked.values_of(_RATE, search.peak.case) if rate]
            if given:
                yield [search.at_rate(peak_rps, rate_rps) for rate_rps in given]
            else:
                yield list(_up_to_overload(search, peak_rps, rates_rps))

    def _automatic_rates_rps(self, peaks_rps: Sequence[float]) -> list[list[float]]:
        """Return the rates for each peak: a whole curve if only the protocol varies."""
        reference_rps = reference_rate_rps(peaks_rps, self.suite.reference_rate_rps)
        if not self.suite.varies_only_protocol():
            return [[reference_rps]] * len(peaks_rps)
        return [[reference_rps, *rates_rps] for rates_rps in curve_rates_rps(peaks_rps)]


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
