"""The page of the model's errors, from the built-in scorecard."""

from collections.abc import Iterator, Sequence

from actors.notation.formatting import format_percent
from docs.generator.markdown import table
from experiments.model.model_errors import (
    CLOSE_P99_SHARE,
    CLOSE_SHARE,
    POST_HOC,
    UNCOUNTED,
    Errors,
    FaultCost,
    FaultMeasure,
    Latency,
    Statistic,
    Study,
    Validation,
    ValidationPoint,
    built_in_validation,
)


def page() -> Iterator[str]:
    """Yield the blocks of the page."""
    scorecard = built_in_validation()
    yield "# Model errors"
    yield (
        "This page summarizes `paxoscope reproduce validation`. A positive error means that "
        "the model overestimates.\n"
        "Fitted points and post hoc peaks are excluded. See [the "
        "method](../internals/validation.md#the-scorecard-of-the-model) and "
        "[disclosures](../internals/validation.md#disclosures)."
    )
    yield "## Peak throughput"
    yield f"**{scorecard.sentence}**"
    yield table(
        ["measured on", "conditions", f"within {CLOSE_SHARE:.0%}", "errors"],
        (
            [origin.value, where.text, *_cells(errors)]
            for origin in scorecard.origins
            for where, errors in scorecard.peak_errors(origin).items()
        ),
    )
    yield "![Modelled vs. measured peaks](../images/errors-of-peaks.png)"
    yield "## Latency"
    yield "All latencies were measured on external systems."
    p99_errors = scorecard.latency_errors(Statistic.P99)
    yield table(
        [
            "conditions",
            f"mean within {CLOSE_SHARE:.0%}",
            "errors",
            f"99th percentile within {CLOSE_P99_SHARE:.0%}",
            "errors",
        ],
        (
            [where.text, *_cells(errors), *_cells(p99_errors[where])]
            for where, errors in scorecard.latency_errors(Statistic.MEAN).items()
        ),
    )
    yield "![Modelled vs. measured mean latency](../images/errors-of-latency.png)"
    yield from _faults(scorecard)
    yield "## By study"
    yield table(
        ["study", "peak", *(f"{statistic.value} latency" for statistic in Statistic)],
        (_study_row(study) for study in scorecard.studies if not study.faults),
    )


def _faults(scorecard: Validation) -> Iterator[str]:
    yield "## Faults"
    yield "All faults were measured on our own protocols. *Longest wait* is the downtime."
    yield table(
        ["measure", "tolerance", "within tolerance", "errors"],
        (
            [measure.value, f"within {measure.close_share:.0%}", *_cells(errors)]
            for measure, errors in scorecard.fault_errors().items()
        ),
    )
    yield (
        "Each cell shows the measured value, in requests/s or in seconds, and the error of the "
        "model. Errors outside the tolerance are bold.\n"
        "[The scorecard](../internals/validation.md#faults-on-real-links) discusses them."
    )
    yield table(
        ["fault", *(measure.name.lower() for measure in FaultMeasure)],
        (
            [name, *map(_fault_cell, costs)]
            for study in scorecard.studies
            for name, costs in study.faults_by_name.items()
        ),
    )


def _fault_cell(cost: FaultCost) -> str:
    error = format_percent(cost.error)
    return f"{cost.measured:,g} (**{error}**)" if cost.is_miss else f"{cost.measured:,g} ({error})"


def _cells(errors: Errors) -> list[str]:
    return [f"{errors.hits} of {errors.values}", errors.span]


def _study_row(study: Study) -> list[str]:
    peaks = [point for point in study.points if point.role not in UNCOUNTED]
    latencies = [latency for latency in study.latencies if latency.role not in UNCOUNTED]
    latency_spans = [
        _span([latency for latency in latencies if latency.statistic is statistic])
        for statistic in Statistic
    ]
    is_post_hoc = any(point.role == POST_HOC for point in study.points)
    return [study.name, POST_HOC if is_post_hoc else _span(peaks), *latency_spans]


def _span(compared: Sequence[ValidationPoint] | Sequence[Latency]) -> str:
    return Errors.of(compared).span if compared else ""
