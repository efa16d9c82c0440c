"""The first requests of some workloads load a store. The measurement window begins after them.

The workload's attribute `loading` is the number of these requests. Clients take turns, so
request number `(sequence - 1) * clients + client` loads the store if it is below `loading`. Loading
ends when the slowest client has the reply to its last loading request.
"""

from actors.protocols.execution.service import Workload

LOADING_S_MAX = 3600.0
"""The longest time that loading may take, which is also the longest warm-up."""

_FORECAST_AFTER_S = 10.0
"""Before that, a slow start would distort the forecast of how long loading takes."""


def loading_requests(workload: Workload) -> int:
    """Return how many requests of a workload load a store; 0 if none do."""
    return int(getattr(workload, "loading", 0))


def loading_failure(loaded_share: float, elapsed_s: float) -> str:
    """Return why a run should stop loading its store, or "" if loading will end in time."""
    if elapsed_s < _FORECAST_AFTER_S or elapsed_s <= loaded_share * LOADING_S_MAX:
        return ""
    return (
        f"only {loaded_share:.2%} of the store was loaded after {elapsed_s:,.0f} s, so loading "
        f"would take more than {LOADING_S_MAX:,.0f} s; use fewer keys or more clients"
    )
