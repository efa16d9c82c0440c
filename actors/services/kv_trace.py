"""A workload that replays a trace (see `trace_file`) against the key-value store.

The trace is held as arrays of operations, keys and value sizes, with a row for each request. The
requests of all clients are numbered in one sequence. The first `loading` of them insert the keys
that the trace expects, and the others go through its rows in a cycle.
"""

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
        self._keys = int(trace.keys.max()) + 1  # Keys are numbered from 0.
        self._records_misses = bool(trace.value_bytes[trace.operations == Operation.GET].any())
        first_uses = self._first_rows(lambda rows: ~self._is_miss(rows))
        first_uses = first_uses[first_uses != _NO_ROW]
        self._loaded_rows = np.sort(first_uses[trace.operations[first_uses] != Operation.PUT])
        """For each key that the trace expects in the store, the row that first uses it."""
        self.loading = np.uint64(len(self._loaded_rows))
        bytes_by_key = self._value_bytes_by_key(config.request_bytes)
        self.loaded_bytes = bytes_by_key[trace.keys[self._loaded_rows]]
        """The size of the value with which each of those keys is inserted."""
        is_short = HAS_VALUE[trace.operations] & (trace.value_bytes < NUMBER_BYTES)
        self._has_numbers = not (is_short.any() or (self.loaded_bytes < NUMBER_BYTES).any())
        """Whether every value is long enough to begin with the number of its request."""
        # With deletes, a missing key does not prove that nobody has written it. Then the
        # linearizability check learns `NOTHING` from such a read.
        has_deletes = (trace.operations == Operation.DELETE).any()
        self._absent = NOTHING if has_deletes else INITIAL

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        request_numbers = count_requests(clients, sequences, self._clients)
        rows = (request_numbers - self.loading) % np.uint64(len(self._trace.keys))
        is_loading = request_numbers < self.loading
        rows[is_loading] = self._loaded_rows[request_numbers[is_loading]]
        drawn = self._trace.take(rows)
        # A miss reads a key outside the trace.
        keys = drawn.keys + self._is_miss(drawn) * np.uint64(self._keys)
        drawn.operations[is_loading] = Operation.PUT
        value_bytes = drawn.value_bytes.astype(np.int64)
        value_bytes[is_loading] = self.loaded_bytes[request_numbers[is_loading]]
        # Each value begins with a unique number, so that a reply shows which write it has read.
        numbers = request_numbers + np.uint64(1) if self._has_numbers else None
        return Commands(drawn.operations, keys, request_numbers, value_bytes, numbers)

    def _is_miss(self, rows: Trace) -> NDArray[np.bool_]:
        is_get = rows.operations == Operation.GET
        has_no_value: NDArray[np.bool_] = is_get & (rows.value_bytes == 0)
        return has_no_value & self._records_misses

    def _value_bytes_by_key(self, default_bytes: int) -> Sizes:
        """Return the first recorded size of each key, or else the median of the other keys."""
        first_rows = self._first_rows(lambda rows: rows.value_bytes > 0)
        is_known = first_rows != _NO_ROW
        known_sizes = self._trace.value_bytes[first_rows[is_known]]
        median = (
            np.quantile(known_sizes, 0.5, method="lower") if len(known_sizes) else default_bytes
        )
        sizes = np.full(self._keys, median, np.int64)
        sizes[is_known] = known_sizes
        return sizes

    def _first_rows(self, selects: Callable[[Trace], NDArray[np.bool_]]) -> _Rows:
        """Return for each key the first of its rows that `selects` chooses, or `_NO_ROW`."""
        first = np.full(self._keys, _NO_ROW, np.int64)
        # Going backwards, the earliest row of a key is assigned last, and so it remains.
        for start in reversed(range(0, len(self._trace.keys), _ROWS_AT_ONCE)):
            block = self._trace.take(slice(start, start + _ROWS_AT_ONCE))
            chosen_backwards = np.flatnonzero(selects(block))[::-1]
            first[block.keys[chosen_backwards]] = start + chosen_backwards
        return first


_NO_ROW = -1
_ROWS_AT_ONCE = 1 << 20
