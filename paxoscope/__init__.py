"""The Python API of Paxoscope: run suites, check protocols, and read and compare results.

`paxoscope.protocol` has what a protocol or a service of your own needs, and `paxoscope.system` what
the file of a real system needs. See docs/python.md.
"""
# ruff: noqa: I001 # The first import decides where the others are found.

from typing import TYPE_CHECKING

from paxoscope import _own_packages as _own_packages
from paxoscope import _uncaught as _uncaught
from experiments import __version__
from experiments import errors as errors  # Earlier releases had the errors only here.
from experiments.errors import (
    ArgumentError,
    ConnectionFailed,
    InputError,
    Interrupted,
    RunFailed,
    Terminated,
    WorkerLost,
)

if TYPE_CHECKING:
    from actors.checker.scenarios import Case
    from actors.protocols.verdict.history_verdict import HistoryVerdict
    from dashboards.findings import Fact, Findings
    from dashboards.report.results import Results
    from experiments.__main__ import main
    from experiments.analysis.regressions import Comparison
    from experiments.checking.seeds import CheckResult
    from experiments.results.calibration_file import Calibration
    from experiments.results.store import FolderInUse
    from experiments.results.table_files import ResultsError
    from experiments.suite.overrides import Setting
    from experiments.advice.answer import Advice
    from paxoscope._advice import advise
    from paxoscope._calibration import calibrate
    from paxoscope._checks import check, judge
    from paxoscope._suites import compare, load, run
    from paxoscope._tables import measurements, runs
else:
    from paxoscope._on_demand import __dir__ as __dir__
    from paxoscope._on_demand import __getattr__ as __getattr__

__all__ = [
    "Advice",
    "ArgumentError",
    "Calibration",
    "Case",
    "CheckResult",
    "Comparison",
    "ConnectionFailed",
    "Fact",
    "Findings",
    "FolderInUse",
    "HistoryVerdict",
    "InputError",
    "Interrupted",
    "Results",
    "ResultsError",
    "RunFailed",
    "Setting",
    "Terminated",
    "WorkerLost",
    "__version__",
    "advise",
    "calibrate",
    "check",
    "compare",
    "judge",
    "load",
    "main",
    "measurements",
    "run",
    "runs",
]
