"""What a sweep asks: which protocols it compares, along which subject, and by which measure."""

from collections.abc import Sequence
from typing import NamedTuple, Self

import pandas as pd

from experiments.analysis.comparison_table.dimensions import Dimension, find_dimensions
from experiments.analysis.comparison_table.unaffected import unaffected
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.variation import PROTOCOL, swept_settings, usual_load
from experiments.errors import InputError
from experiments.schema.measures import DOWNTIME, MEASURES, MEDIAN, P99, THROUGHPUT
from experiments.schema.peak_roles import BEST, as_asked, has_rates, without_lower_loads
from experiments.schema.points import CHOSEN
from experiments.schema.variants import with_variants
from experiments.suite import AUTO
from experiments.suite.definition import MAIN_MEASURES, PERCENTILE_COLUMNS
from experiments.suite.run_config import one_of

_OF_SEARCHES = ("tuned", "peak_role")


class Question(NamedTuple):
    """The roles of the settings that a sweep has varied, and its main measure."""

    contender: Dimension
    """The protocol, and the settings with per-protocol values."""
    dimensions: Sequence[Dimension]
    """Everything varied besides the protocol and the load, in suite order."""
    load: str
    """The setting that defines the load."""
    has_common_loads: bool
    """Whether the user has varied the load. A search gives each protocol its own loads."""
    subject: str
    """The setting that the user asks about. It is empty if only the protocol varies."""
    measure: str
    """The main measure, which the bars and the ratios of the table show."""

    @classmethod
    def of(
        cls, points: pd.DataFrame, context: SweepContext, subject: str = "", measure: str = ""
    ) -> Self:
        """Return the question for one or more points.

        `subject` and `measure` override what the suite names or the points imply. Raise InputError
        if they do not apply to the points.
        """
        suite = context.suite
        load = usual_load(points)
        asked = as_asked(_without_steps_to_peaks(with_variants(points)))
        swept = swept_settings(asked)
        has_common_loads = load in swept
        axes = [key for key in suite.axes if key in swept and key != load]
        found = find_dimensions(asked, load if has_common_loads else "", axes)
        contender = _without_choices(found.pop(PROTOCOL), asked)
        found.pop(load, None)
        dimensions = [
            found[key] for key in dict.fromkeys(["case", *suite.axes, *found]) if key in found
        ]

        question = cls(contender, dimensions, load, has_common_loads, "", "")
        subjects = question.subjects
        if subject and subject not in subjects:
            advice = one_of(subject, subjects) if subjects else "must be left out: nothing varies"
            raise InputError(f"subject {subject!r}: {advice}")
        if measure and measure not in MAIN_MEASURES:
            raise InputError(f"measure {measure!r}: {one_of(measure, MAIN_MEASURES)}")
        if not subject:
            subject = (
                suite.subject if suite.subject in subjects else _usual_subject(question, points)
            )
        return question._replace(subject=subject, measure=measure or _main_measure(points, context))

    @property
    def varied(self) -> list[str]:
        """The settings varied besides the protocol and the load."""
        return [dimension.key for dimension in self.dimensions]

    @property
    def subjects(self) -> list[str]:
        """The settings that can be the subject, the usual one first."""
        return [*self.varied, self.load] if self.has_common_loads else self.varied

    def companions(self, key: str) -> Sequence[str]:
        """Return the settings that change only together with one that was varied."""
        return next((each.companions for each in self.dimensions if each.key == key), ())


def _without_steps_to_peaks(points: pd.DataFrame) -> pd.DataFrame:
    """Drop the lower loads of peak searches, unless there are no other points yet."""
    at_peaks = without_lower_loads(points)
    return at_peaks if len(at_peaks) else points


def _without_choices(contender: Dimension, asked: pd.DataFrame) -> Dimension:
    """Return the contender without the settings that searches have chosen for some protocols."""
    given = [
        key
        for key in contender.companions
        if key not in _OF_SEARCHES and not {CHOSEN, AUTO} & set(asked[key])
    ]
    return Dimension(PROTOCOL, given)


def _usual_subject(question: Question, points: pd.DataFrame) -> str:
    """Return the first subject with an effect, or else the first. An idle one hides the answer."""
    subjects = question.subjects
    if len(subjects) < 2:
        return next(iter(subjects), "")
    found = unaffected(with_variants(points), question.dimensions)
    idle = {each.key for each in found if each.are_all}
    return next((key for key in subjects if key not in idle), subjects[0])


def _main_measure(points: pd.DataFrame, context: SweepContext) -> str:
    """Return the suite's main measure, unless a reader's operating point has no effect on that."""
    suite, chosen = context.suite, context.chosen_point
    measure = suite.measure if suite.measure in MAIN_MEASURES else _usual_measure(points)
    if chosen is None or chosen == context.suite_point(points):
        return measure
    if not chosen.rate_rps:
        return THROUGHPUT
    is_at_rate = MEASURES[measure].needs_equal_load(has_rates=True)
    return measure if is_at_rate else PERCENTILE_COLUMNS[suite.percentile]


def _usual_measure(points: pd.DataFrame) -> str:
    if (points["peak_role"] == BEST).all():
        return THROUGHPUT
    if points["faults"].any():
        return DOWNTIME
    if has_rates(points):
        return THROUGHPUT
    if points["regions"].any():
        return MEDIAN
    if points["arrival_rate_rps"].all():
        return P99
    return THROUGHPUT
