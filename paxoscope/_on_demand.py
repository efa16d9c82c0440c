"""Imports the names of `paxoscope` when they are first used.

pandas and Plotly take a second to import. `paxoscope --help` needs neither, and a browser that
imports `paxoscope.protocol` has neither.
"""

import sys
from importlib import import_module

_MODULES = {
    "Advice": "experiments.advice.answer",
    "Calibration": "experiments.results.calibration_file",
    "Case": "actors.checker.scenarios",
    "CheckResult": "experiments.checking.seeds",
    "Comparison": "experiments.analysis.regressions",
    "Fact": "dashboards.findings",
    "Findings": "dashboards.findings",
    "FolderInUse": "experiments.results.store",
    "HistoryVerdict": "actors.protocols.verdict.history_verdict",
    "Results": "dashboards.report.results",
    "ResultsError": "experiments.results.table_files",
    "Setting": "experiments.suite.overrides",
    "advise": "paxoscope._advice",
    "calibrate": "paxoscope._calibration",
    "check": "paxoscope._checks",
    "compare": "paxoscope._suites",
    "judge": "paxoscope._checks",
    "load": "paxoscope._suites",
    "main": "experiments.__main__",
    "measurements": "paxoscope._tables",
    "run": "paxoscope._suites",
    "runs": "paxoscope._tables",
}


def __getattr__(name: str) -> object:
    if name not in _MODULES:
        raise AttributeError(f"module 'paxoscope' has no attribute {name!r}")
    return getattr(import_module(_MODULES[name]), name)


def __dir__() -> list[str]:
    return [*vars(sys.modules["paxoscope"]), *_MODULES]
