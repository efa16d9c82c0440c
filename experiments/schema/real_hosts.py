"""Tells which stored runs had real hosts, by the rule of `RunConfig.has_real_hosts`."""

import pandas as pd

from actors.protocols.config import MODELLED_LIMITS


def on_real_hosts(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return, for each run or point, whether its hosts were processes without a modelled limit."""
    return (runs["backend"] != "simulation") & ~runs[list(MODELLED_LIMITS)].any(axis=1)
