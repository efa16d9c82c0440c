"""What the suite that ran last in a result folder says about its runs."""

import math
from contextlib import suppress
from pathlib import Path

from experiments.storage import store
from experiments.storage.store import is_of_last_suite

__all__ = ["accepted_p99_ms", "is_of_last_suite"]


def accepted_p99_ms(folder: Path | None) -> float:
    """Return the highest latency that `paxoscope tune` accepted in a result folder, or inf."""
    if folder is not None:
        with suppress(ValueError, TypeError, KeyError):  # Other programs may have written it.
            return float(store.read_suite(folder)["p99_ms_max"])
    return math.inf
