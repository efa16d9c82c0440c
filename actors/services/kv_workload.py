"""Random requests for the key-value store, as the settings `kv_*` say.

A request is identified by (client, sequence number). Its command is computed from hashes of that
pair, so it can be drawn again, for a retransmission or to check the reply. All methods work on
arrays, with a row for each request.

- `DrawnWorkload` is the interface. A subclass implements `_draw`.
- `KvWorkload` draws operations, keys and sizes for a store that begins empty.
- `FilledKvWorkload` draws the same, after it has filled the store.
- `LoadedKvWorkload` first inserts all keys, as the benchmark YCSB does.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.accesses import INITIAL, Accesses
from actors.protocols.request_batch import Bytes, ByteStringArray, U32s
from actors.services.kv_commands import (
    NUMBER_BYTES,
    READS,
    UPDATES,
    Commands,
    Operation,
    Sizes,
    Status,
    accesses,
    encode,
    read_only,
)
from actors.services.sampling import Floats, Hashes, Zipf, hashes, splitmix64, to_unit

SCATTERED_ITEMS = 10**10
"""YCSB's item count, whatever the key count. It draws an item and hashes it to a key."""

FIELDS = 10
"""An update replaces one field of a value. All have the same size."""

MIXED_PUTS = 0.8
MIXED_DELETES = 0.1
"""The shares of puts and of deletes among mixed writes. The others are compare-and-sets."""

_KEYS_PER_ABSENT_KEY = np.uint64(round(1 + MIXED_PUTS / MIXED_DELETES))

LATEST_SHARE = 0.75
"""Request n reads the keys that were inserted last before request `LATEST_SHARE` * n.

Later inserts may not have happened yet, because other clients may be slower.
"""


class DrawnWorkload(ABC):
    """A workload of the store whose requests can be drawn again, to check their replies."""

    _clients = np.uint64(0)
    loading = np.uint64(0)
    """How many requests fill the store at first."""
    _absent = INITIAL
    """What a request reads if its key is missing."""

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        """Return the command of each (client, sequence), which is always the same."""
        return encode(self._draw(clients, sequences))

    reads = staticmethod(read_only)

    def keys(self, clients: U32s, sequences: U32s) -> Hashes:
        """Return the key of each (client, sequence)."""
        return self._draw(clients, sequences).keys

    def accesses(self, clients: U32s, sequences: U32s, replies: Bytes) -> Accesses:
        """Return what each (client, sequence) has read and written, by the start of its reply."""
        return accesses(self._draw(clients, sequences), replies, self._absent)

    def outcomes(self, clients: U32s, sequences: U32s, replies: Bytes) -> Bytes:
        """Return what each (client, sequence) did: 0 load, 1 write, 2 read, 3 read nothing."""
        is_read = np.isin(self._draw(clients, sequences).operations, READS)
        is_missed = is_read & (replies[:, 0] == Status.NOT_FOUND)
        is_after_loading = count_requests(clients, sequences, self._clients) >= self.loading
        outcomes: Bytes = is_after_loading * (np.uint8(1) + is_read + is_missed)
        return outcomes

    def read_back(self) -> DrawnWorkload:
        """Return the workload in which each (client, sequence) reads the key that it has here."""
        return _ReadBack(self)

    @abstractmethod
    def _draw(self, clients: U32s, sequences: U32s) -> Commands: ...


class _ReadBack(DrawnWorkload):
    """Reads the key of each request of another workload."""

    def __init__(self, workload: DrawnWorkload) -> None:
        self._workload = workload
        self._absent = workload._absent

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        drawn = self._workload._draw(clients, sequences)
        return drawn._replace(operations=np.full(len(clients), Operation.GET, np.uint8))


class KvWorkload(DrawnWorkload):
    """Generates random commands, as `request_bytes` and the settings `kv_*` say.

    A value is one byte from 0 to 3, followed by zeros. With only four different values, every
    fourth compare-and-set succeeds.
    """

    def __init__(self, config: WorkloadConfig) -> None:
        writes, write_bounds = _WRITES[config.kv_writes]
        get_share = config.kv_get_fraction
        write_share = 1 - get_share
        self._seed = np.array([config.seed], np.uint64)
        self._keys = np.uint64(config.kv_keys)
        self._operations = np.array([_READS[config.kv_reads], *writes], np.uint8)
        """The operations to choose from: first the read, then the writes."""
        # The upper bounds, in [0, 1), of the random numbers for each operation but the last.
        self._bounds = np.array(
            [get_share, *(get_share + bound * write_share for bound in write_bounds)]
        )
        self._is_scattered = config.kv_popular_keys == "scattered"
        items = SCATTERED_ITEMS if self._is_scattered else config.kv_keys
        self._zipf = Zipf(items, config.kv_zipf_skew) if config.kv_zipf_skew else None
        self._conflict_share = config.kv_conflict_fraction
        self._value_bytes = config.request_bytes
        self._relative_size = _RELATIVE_SIZES.get(config.kv_value_sizes)

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        # A random generator would not do: a request must get the same command whichever other
        # requests it is drawn with.
        request_ids = clients.astype(np.uint64) << np.uint64(32) | sequences
        draws = hashes(request_ids ^ splitmix64(self._seed))
        operations = self._operations[np.searchsorted(self._bounds, to_unit(next(draws)), "right")]
        keys = next(draws)
        contents = next(draws)
        # `keys` are random bits so far. Make them popularity ranks, and then keys of the store.
        if self._zipf:
            keys = self._zipf.at(to_unit(keys))
        if self._is_scattered:
            keys = splitmix64(keys)
        if self._is_scattered or not self._zipf:
            keys %= self._keys
        if self._conflict_share:  # Conflicting requests all use key 0.
            keys[to_unit(next(draws)) < self._conflict_share] = 0
        value_bytes: Sizes | int = self._value_bytes
        if self._relative_size:
            sizes = value_bytes * self._relative_size(to_unit(next(draws)))
            value_bytes = np.rint(sizes).astype(np.int64)
        return Commands(operations, keys, contents, value_bytes)


class FilledKvWorkload(KvWorkload):
    """Generates mixed commands for a store that the first requests bring into its balance.

    Puts and deletes balance when one key in nine is absent, so every ninth key is left out. Without
    writes, none is.
    """

    def __init__(self, config: WorkloadConfig) -> None:
        super().__init__(config)
        self._clients = np.uint64(config.clients)
        self.loading = self._keys
        self._has_deletes = config.kv_get_fraction < 1

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        drawn = super()._draw(clients, sequences)
        request_numbers = count_requests(clients, sequences, self._clients)
        is_loading = request_numbers < self.loading
        keys = request_numbers[is_loading]
        is_absent = self._has_deletes & ((keys + np.uint64(1)) % _KEYS_PER_ABSENT_KEY == 0)
        drawn.keys[is_loading] = keys
        drawn.operations[is_loading] = np.where(is_absent, Operation.DELETE, Operation.PUT)
        return drawn


class LoadedKvWorkload(KvWorkload):
    """Generates random commands for a store that the first requests fill with all keys.

    A value of at least 8 bytes begins with the number of its request, so that replies can be
    checked. Sizes that are drawn are at least 8, too.
    """

    def __init__(self, config: WorkloadConfig) -> None:
        super().__init__(config)
        self._clients = np.uint64(config.clients)
        self.loading = self._keys
        self._inserts = _Inserts(1 - config.kv_get_fraction if config.kv_writes == "insert" else 0)
        self._reads_latest = config.kv_popular_keys == "latest"
        self._writes_are_updates = self._operations[-1] in UPDATES

    def _draw(self, clients: U32s, sequences: U32s) -> Commands:
        operations, keys, draws, value_bytes, _ = super()._draw(clients, sequences)
        request_numbers = count_requests(clients, sequences, self._clients)
        keys = self._keys - np.uint64(1) - keys  # The key that is loaded last is the most popular.
        if self._reads_latest:  # The popular keys move up as new keys are inserted.
            presumed_done = (LATEST_SHARE * request_numbers).astype(np.uint64)
            keys += self._inserts.before(np.maximum(presumed_done, self._keys) - self._keys)
        if self._inserts:  # Each request either inserts the next new key, or reads.
            since_load = np.maximum(request_numbers, self._keys) - self._keys
            is_insert = self._inserts.include(since_load)
            operations = np.where(is_insert, Operation.PUT, self._operations[0])
            keys = np.where(is_insert, self._keys + self._inserts.before(since_load), keys)
        is_loading = request_numbers < self.loading
        operations[is_loading] = Operation.PUT
        keys[is_loading] = request_numbers[is_loading]
        if self._writes_are_updates:
            is_update = operations == self._operations[-1]
            rounded_up = -(-value_bytes // FIELDS)  # The size of one field.
            # An empty update would keep the former value, which the linearizability check does not
            # know. So a field has at least one byte, unless all values are empty.
            field_bytes = np.maximum(rounded_up, min(1, self._value_bytes))
            value_bytes = np.where(is_update, field_bytes, value_bytes)
        if self._value_bytes < NUMBER_BYTES:
            return Commands(operations, keys, draws, value_bytes)  # No room for a unique number.
        value_bytes = np.maximum(value_bytes, NUMBER_BYTES)
        return Commands(operations, keys, draws, value_bytes, request_numbers + np.uint64(1))


class _Inserts:
    """Chooses the `share` of the requests that insert a new key.

    The requests are divided into consecutive groups of equal size, and a random one in each group
    inserts. So a request can compute how many inserts come before it, without any state.
    """

    def __init__(self, share: float) -> None:
        self._share = np.uint64(round(share * int(_WHOLE)))

    def __bool__(self) -> bool:
        return bool(self._share)

    def before(self, requests: Hashes) -> Hashes:
        """Return the number of groups that end before each request."""
        return requests * self._share // _WHOLE

    def include(self, requests: Hashes) -> NDArray[np.bool_]:
        """Return whether each request is an insert."""
        group = self.before(requests)
        start = self._first_request_of(group)
        end = self._first_request_of(group + np.uint64(1))
        is_insert: NDArray[np.bool_] = requests == start + splitmix64(group) % (end - start)
        return is_insert

    def _first_request_of(self, group: Hashes) -> Hashes:
        """Return the first request of each group."""
        return (group * _WHOLE + self._share - np.uint64(1)) // self._share


_WHOLE = np.uint64(1 << 24)
"""A share of 1 in the fixed-point numbers of `_Inserts`, which have no rounding errors."""


def count_requests(clients: U32s, sequences: U32s, clients_max: np.uint64) -> Hashes:
    """Return the number of each (client, sequence) among all requests, from 0.

    Requests are numbered as if the `clients_max` clients took turns. Sequences begin at 1.
    """
    return (sequences - np.uint64(1)) * clients_max + clients


_READS: Mapping[str, Operation] = {"get": Operation.GET, "scan": Operation.SCAN}

_WRITES: Mapping[str, tuple[Sequence[Operation], Sequence[float]]] = {
    "mixed": (
        [Operation.PUT, Operation.COMPARE_AND_SET, Operation.DELETE],
        [MIXED_PUTS, 1 - MIXED_DELETES],
    ),
    "put": ([Operation.PUT], []),
    "exchange": ([Operation.EXCHANGE], []),
    "insert": ([Operation.PUT], []),
    "update": ([Operation.UPDATE], []),
    "read_and_update": ([Operation.READ_AND_UPDATE], []),
}
"""For each value of `kv_writes`: its operations, and their cumulative shares without the last."""

_RELATIVE_SIZES: Mapping[str, Callable[[Floats], Floats]] = {
    "uniform": lambda quantiles: 2 * quantiles,
    "exponential": lambda quantiles: -np.log1p(-quantiles),
}
"""For each distribution of `kv_value_sizes`: the sizes at quantiles, relative to the mean."""
