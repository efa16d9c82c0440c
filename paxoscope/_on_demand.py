"""Imports the names of `paxoscope` when they are first used.

The package takes `__getattr__` and `__dir__` from this module (PEP 562). Importing all names at
once would also import pandas and Plotly, which has two drawbacks:

- It takes a second, even for `paxoscope --help`, which needs neither.
- It fails where protocols run in a web browser (with Pyodide). That Python imports
  `paxoscope.protocol`, and so this package, but has neither library.
"""

import sys
from importlib import import_module

_NAMES = {
    "actors.checker.scenarios": "Case",
    "actors.protocols.verdict.history_verdict": "HistoryVerdict",
    "dashboards.summary": "Fact Findings",
    "paxoscope._results": "Results",
    "experiments": "__version__",
    "experiments.__main__": "main",
    "experiments.extras.advice.answer": "Advice",
    "experiments.analysis.regressions": "Comparison",
    "experiments.extras.checking.seeds": "CheckResult",
    "experiments.errors": (
        "ArgumentError ConnectionFailed InputError Interrupted RunFailed Terminated WorkerLost"
    ),
    "experiments.extras.calibration.calibration_file": "Calibration",
    "experiments.storage.store": "FolderInUse",
    "experiments.storage.table_files": "ResultsError",
    "experiments.suite.overrides": "Setting",
    "paxoscope._checks": "check judge",
    "paxoscope._model": "advise calibrate",
    "paxoscope._suites": "compare load run",
    "paxoscope._tables": "measurements runs",
}
"""The public names that each module defines, separated by spaces."""

_MODULES = {name: module for module, names in _NAMES.items() for name in names.split()}

PUBLIC = sorted(_MODULES)


def __getattr__(name: str) -> object:
    if name not in _MODULES:
        raise AttributeError(f"module 'paxoscope' has no attribute {name!r}")
    return getattr(import_module(_MODULES[name]), name)


def __dir__() -> list[str]:
    return [*vars(sys.modules["paxoscope"]), *_MODULES]
