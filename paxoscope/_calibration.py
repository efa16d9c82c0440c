"""Fits the model to measured results."""

from collections.abc import Mapping
from os import PathLike
from pathlib import Path

from dashboards.report import folder_report
from dashboards.report.results import Results
from experiments.calibration import calibrate as calibration
from experiments.results.calibration_file import Calibration
from experiments.runner.signals import signals_as_exceptions
from experiments.suite.overrides import Setting, from_python
from experiments.terminal import Terminal


def calibrate(
    results: Results | str | PathLike[str],
    /,
    *,
    out: str | PathLike[str] | None = None,
    system: str | None = None,
    like: str | None = None,
    hold_out: Mapping[str, Setting] | None = None,
    **settings: Setting,
) -> Calibration:
    """Fit a profile to the runs in a result folder, and predict what offloading would gain.

    `system` is the `protocol` of the runs to fit, by default the only real system. `like` is the
    protocol that stands in for it in the simulator. Points with a setting in `hold_out`, such as
    `{"replicas": 5}`, only test the fit. `settings` are further points to predict, such as
    `egress_mbit_s=[100, 1000]`.

    The profile and a report go to `out`, by default beside the results. Raise InputError if the
    runs cannot be fitted, and RunFailed if a simulation fails.
    """
    with signals_as_exceptions():
        found = calibration.calibrate(
            results.folder if isinstance(results, Results) else Path(results),
            out=None if out is None else Path(out),
            system=system,
            like=like,
            hold_out=from_python(hold_out or {}),
            asked=from_python(settings),
            console=Terminal(stderr=True, highlight=False),
        )
    folder_report.write(Path(found.folder))
    return found
