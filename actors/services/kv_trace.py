"""The requests of a trace, as commands for the key-value store."""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.request_batch import U32s
from actors.services.kv_commands import HAS_VALUE, NUMBER_BYTES, Commands, Operation, Sizes
from actors.services.kv_workload import DrawnWorkload, count_requests
from actors.services.trace_file import Trace, read_trace

_Rows = NDArray[np.int64]


class KvTrace(DrawnWorkload):
    """Replays a file again and again. Its rows are the requests of all clients, in turns.

    If the trace records the sizes that gets have read, a get without one was a miss. It reads a key
    that nobody writes, so that it also misses when the trace is repeated.

    The first requests insert the keys that the trace expects in the store: those that it uses
    before it puts them, other than by a miss.
    """

    def __init__(self, config: WorkloadConfig) -> None:
        self._clients = np.uint64(config.clients)
        self._trace = trace = read_trace(config.kv_trace)
        self._keys = int(trace.keys.max()) + 1
        self._records_misses = bool(trace.value_bytes[trace.operations == Operation.GET].any())
        first_uses = self._first_rows(lambda rows: ~self._is_miss(rows))
        first_uses = first_uses[first_uses != _NO_ROW]
        self._loaded_rows = np.sort(first_uses[trace.operations[first_uses] != Operation.PUT])
        """For each key that the trace expects in the store, the row that first uses it."""
        self.loading = np.uint64(len(self._loaded_rows))
        self._loaded_bytes = self._sizes(config.request_bytes)[trace.keys[self._loaded_rows]]
        is_short = HAS_VALUE[trace.operations] & (trace.value_bytes < NUMBER_BYTES)
        self._has_numbers = not (is_short.any() or (self._loaded_bytes < NUMBER_BYTES).any())
        """Whether every value is long enough to begin with the number of its request."""
        # A deleted key looks like one that nobody has written.
        has_deletes = (trace.operations == Operation.DELETE).any()
        self._absent = NOTHING if has_deletes else INITIAL

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        requests = count_requests(clients, sequences, self._clients)
        rows = (requests - self.loading) % np.uint64(len(self._trace.keys))
        is_loading = requests < self.loading
        rows[is_loading] = self._loaded_rows[requests[is_loading]]
        drawn = self._trace.take(rows)
        # A miss reads a key beyond those of the trace.
        keys = drawn.keys + self._is_miss(drawn) * np.uint64(self._keys)
        drawn.operations[is_loading] = Operation.PUT
        value_bytes = drawn.value_bytes.astype(np.int64)
        value_bytes[is_loading] = self._loaded_bytes[requests[is_loading]]
        numbers = requests + np.uint64(1) if self._has_numbers else None
        return Commands(drawn.operations, keys, requests, value_bytes, numbers)

    def _is_miss(self, rows: Trace) -> NDArray[np.bool_]:
        is_get = rows.operations == Operation.GET
        has_no_value: NDArray[np.bool_] = is_get & (rows.value_bytes == 0)
        return has_no_value & self._records_misses

    def _sizes(self, default_bytes: int) -> Sizes:
        """Return the first recorded size of each key, or else the median of the other keys."""
        first = self._first_rows(lambda rows: rows.value_bytes > 0)
        is_known = first != _NO_ROW
        known = self._trace.value_bytes[first[is_known]]
        median = np.quantile(known, 0.5, method="lower") if len(known) else default_bytes
        sizes = np.full(self._keys, median, np.int64)
        sizes[is_known] = known
        return sizes

    def _first_rows(self, selects: Callable[[Trace], NDArray[np.bool_]]) -> _Rows:
        """Return for each key the first of its rows that `selects` chooses, or `_NO_ROW`."""
        first = np.full(self._keys, _NO_ROW, np.int64)
        for start in reversed(range(0, len(self._trace.keys), _ROWS_AT_ONCE)):
            some = self._trace.take(slice(start, start + _ROWS_AT_ONCE))
            backwards = np.flatnonzero(selects(some))[::-1]
            first[some.keys[backwards]] = start + backwards  # The last assignment stays.
        return first


_NO_ROW = -1
_ROWS_AT_ONCE = 1 << 20
