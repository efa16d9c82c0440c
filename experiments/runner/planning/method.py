"""What the plans of all points of a suite have in common, beyond the settings of these points."""

from typing import NamedTuple, Self

from experiments.runner.planning import margins
from experiments.schema.tail_samples import SAMPLES_MIN
from experiments.suite.definition import PERCENTILE_COLUMNS, Suite, Survey

_P999 = PERCENTILE_COLUMNS["p99.9"]


class Method(NamedTuple):
    """How a suite plans its runs. The defaults are those of a suite that runs as it is stated."""

    is_fair: bool = False
    """Whether unmodelled hosts get the `fair_settings`, as far as the user leaves them open."""
    survey: Survey | None = None
    has_defaults: bool = False
    """Whether Paxoscope also fits the open settings that a peak search does not choose."""
    tail_column: str = PERCENTILE_COLUMNS["p99"]
    """The highest percentile that the suite shows."""
    has_limit: bool = False
    """Whether it searches for the highest rate within a p99 limit, along one curve."""

    @classmethod
    def of(cls, suite: Suite) -> Self:
        """Return the method of a suite."""
        has_defaults = suite.chosen is not None
        method = cls(bool(suite.load) or has_defaults, suite.survey, has_defaults)
        method = method._replace(has_limit=bool(suite.p99_limit_ms) or suite.is_tuned)
        shows_p999 = _P999 in (suite.measure, PERCENTILE_COLUMNS[suite.percentile])
        return method._replace(tail_column=_P999) if shows_p999 and has_defaults else method

    @property
    def tail_requests(self) -> float:
        """How many requests a run is planned for, so that its highest percentile has samples."""
        requests_per_sample = 1000 if self.tail_column == _P999 else 100
        return margins.OPEN_LOOP_ARRIVALS_FACTOR * SAMPLES_MIN * requests_per_sample


DEFAULT_METHOD = Method()
