"""The Python API of Paxoscope: run suites, check protocols, and read and compare results.

To write your own protocol or service, import from `paxoscope.protocol`. To measure your own
external system, import from `paxoscope.system`.
"""
# ruff: noqa: I001 # The first imports decide where the others are found.

from paxoscope import _working_folder as _working_folder

from typing import TYPE_CHECKING

from paxoscope import _own_packages as _own_packages
from paxoscope import _uncaught as _uncaught

if TYPE_CHECKING:
    from actors.checker.scenarios import Case as Case
    from actors.protocols.verdict.history_verdict import HistoryVerdict as HistoryVerdict
    from dashboards.summary import Fact as Fact
    from dashboards.summary import Findings as Findings
    from paxoscope._results import Results as Results
    from experiments import __version__ as __version__
    from experiments.__main__ import main as main
    from experiments.extras.advice.answer import Advice as Advice
    from experiments.analysis.regressions import Comparison as Comparison
    from experiments.extras.checking.seeds import CheckResult as CheckResult
    from experiments.errors import (
        ArgumentError as ArgumentError,
        ConnectionFailed as ConnectionFailed,
        ExportFailed as ExportFailed,
        InputError as InputError,
        Interrupted as Interrupted,
        NotOnHeadError as NotOnHeadError,
        RunFailed as RunFailed,
        Terminated as Terminated,
        WorkerLost as WorkerLost,
    )
    from experiments.extras.calibration.calibration_file import Calibration as Calibration
    from experiments.storage.store import FolderInUse as FolderInUse
    from experiments.storage.table_files import ResultsError as ResultsError
    from experiments.suite.overrides import Setting as Setting
    from paxoscope._checks import check as check, judge as judge
    from paxoscope._model import advise as advise, calibrate as calibrate
    from paxoscope._suites import compare as compare, load as load, run as run
    from paxoscope._tables import measurements as measurements, runs as runs
else:
    from experiments import on_demand as _on_demand

    __getattr__, __dir__ = _on_demand.exports_of(__name__)
