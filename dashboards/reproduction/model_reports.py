"""Renders the two HTML reports that compare our host model with external systems.

One shows a `Calibration`. The other, the validation, sets the peaks and latencies that the model
predicts beside measured ones.
"""

from pathlib import Path

from dashboards.report import html
from dashboards.reproduction.model_figures import (
    latency_against_measured,
    peaks_by_hosts,
    predicted_against_measured,
)
from experiments.extras.advice.answer import Advice
from experiments.extras.calibration.calibration_file import (
    ADVICE_FOLDER,
    CALIBRATION_FILE,
    Calibration,
)
from experiments.model.model_errors import (
    CLOSE_P99_SHARE,
    CLOSE_SHARE,
    VALIDATION_FILE,
    Statistic,
    Validation,
)
from experiments.storage import find_presentation
from experiments.storage.side_files import read_json
from experiments.text import format_ends, format_percent, format_significant


def render_validation(folder: Path) -> str:
    """Return the report of a folder with `VALIDATION_FILE`. Raise ResultsError."""
    validation = read_json(folder / VALIDATION_FILE, Validation)
    points_by_study = {study.name: study.points for study in validation.studies}
    latencies_by_study = {study.name: study.latencies for study in validation.studies}
    # The results of earlier releases have no latencies.
    has_latencies = any(latencies_by_study.values())
    return html.render(
        "validation.html",
        title="Paxoscope: model vs. measurements",
        validation=validation,
        figure=predicted_against_measured(points_by_study),
        latency_figure=latency_against_measured(latencies_by_study) if has_latencies else None,
        mean_errors=validation.latency_errors(Statistic.MEAN),
        p99_errors=validation.latency_errors(Statistic.P99),
        error=format_percent,
        number=format_significant,
        close=f"{CLOSE_SHARE:.0%}",
        close_p99=f"{CLOSE_P99_SHARE:.0%}",
    )


def render_calibration(folder: Path) -> str:
    """Return the report of a folder with `CALIBRATION_FILE`. Raise ResultsError."""
    calibration = read_json(folder / CALIBRATION_FILE, Calibration)
    cost_rows = [
        [
            setting,
            format_significant(cost.value),
            format_ends(cost.low, cost.high, format_significant),
        ]
        for setting, cost in calibration.costs.items()
    ]
    usage_rows = [
        [
            row.point,
            row.host,
            row.resource,
            format_significant(row.measured),
            format_significant(row.model),
            format_percent(row.model / row.measured - 1),  # The relative error of the model.
        ]
        for row in calibration.usage
    ]
    return html.render(
        "calibration.html",
        title=f"Paxoscope: a model of {calibration.system}",
        calibration=calibration,
        advice=Advice.stored(folder / ADVICE_FOLDER),
        stand_in=find_presentation(calibration.stand_in).label,
        figure=peaks_by_hosts(calibration),
        measured=[point for point in calibration.points if point.measured_rps],
        predicted=[point for point in calibration.points if not point.measured_rps],
        costs=cost_rows,
        usage=usage_rows,
        error=format_percent,
    )
