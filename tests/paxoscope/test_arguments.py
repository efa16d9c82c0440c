"""An array or a missing value in place of one value is an input error that names the argument."""

from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import paxoscope
from paxoscope._results import Results
from tests.support.results.result_set import runs_of


@pytest.mark.parametrize("value", [np.array([50.0, 100.0]), pd.Series([1, 2]), pd.NA], ids=type)
def test_an_array_is_refused_in_one_line(tmp_path: Path, value: object) -> None:
    results = Results(tmp_path, runs_of(clients=(10, 100)))
    arguments = {
        results.table: ["p99_limit_ms", "rate_rps", "subject", "measure", "by_load"],
        results.figure: ["name", "p99_limit_ms", "x", "percentile", "log_y", "where"],
        partial(results.save_figure, tmp_path / "x.pdf"): ["width"],
        partial(paxoscope.compare, results, results): ["threshold"],
        partial(paxoscope.measurements, tmp_path): ["table"],
        partial(paxoscope.run, "no-such-suite"): ["out", "parallel", "address"],
        partial(paxoscope.check, "no-such-protocol"): ["faults", "address"],
        partial(paxoscope.judge, tmp_path / "history.edn"): ["failed_cas"],
    }
    for function, names in arguments.items():
        for name in names:
            with pytest.raises(paxoscope.InputError, match=f"^{name}.*$"):
                function(**{name: value})
