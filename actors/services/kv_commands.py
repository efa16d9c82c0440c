"""The commands of the key-value store and their replies.

A command, little-endian, where `rest` is the remainder:

    operation u8 | key_bytes u16 | key | rest

    1 get               rest is empty
    2 put               rest is the value
    3 compare-and-set   rest is expected_bytes u32 | expected | value; if expected_bytes is
                        0xFFFFFFFF, no `expected` follows, and the key must not exist
    4 delete            rest is empty
    5 exchange          rest is the value, which replaces that of the key
    6 scan              rest is keys u8; keys are read as little-endian numbers
    7 update            rest replaces the first bytes of the value, which stays as long as it was
    8 read and update   the same, and returns the former value

A reply is `status u8 | value`:

    0 ok                value is that of the key for get, its former value for exchange and for
                        read and update; for scan, the values of this key and the `keys - 1` numbers
                        below it, as a msgpack array without those that do not exist; otherwise
                        empty
    1 not found         value is empty; for get, delete, a compare-and-set that expects a value, and
                        an exchange or read and update that has set a new key
    2 compare failed    value is that of the key
    3 malformed         value is empty; the command is invalid and changed nothing
"""

import struct
from enum import IntEnum
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import SCANNED_KEYS_MAX
from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses
from actors.protocols.request_batch import U32, VARIABLE_SIZE, Bytes, ByteStringArray
from actors.services.sampling import Hashes

Sizes = NDArray[np.int64]

KEY_BYTES_MAX = 0xFFFF
ABSENT = 0xFFFF_FFFF

HEAD = struct.Struct("<BH")
EXPECTED_BYTES = struct.Struct("<I")


class Operation(IntEnum):
    """The first byte of a command."""

    GET = 1
    PUT = 2
    COMPARE_AND_SET = 3
    DELETE = 4
    EXCHANGE = 5
    SCAN = 6
    UPDATE = 7
    READ_AND_UPDATE = 8


class Status(IntEnum):
    """The first byte of a reply."""

    OK = 0
    NOT_FOUND = 1
    COMPARE_FAILED = 2
    MALFORMED = 3


READS = (Operation.GET, Operation.SCAN)
UPDATES = (Operation.UPDATE, Operation.READ_AND_UPDATE)


class Commands(NamedTuple):
    """Commands that a workload has drawn, a row each."""

    operations: Bytes
    keys: Hashes
    draws: Hashes
    """Random numbers, for what else a command contains."""
    value_bytes: Sizes | int
    numbers: Hashes | None = None
    """What values begin with, another number for each; by default a number from 0 to 3."""


_HEADS = np.dtype([("operation", np.uint8), ("key_bytes", "<u2"), ("key", U32)])
_HEAD_BYTES = np.arange(_HEADS.itemsize)
_EXPECTED_BYTES_BEFORE = np.arange(-EXPECTED_BYTES.size, 0)
_CODES = np.arange(len(Operation) + 1)
_REPLACES = (Operation.PUT, Operation.COMPARE_AND_SET, Operation.EXCHANGE)
HAS_VALUE = np.isin(_CODES, [*_REPLACES, *UPDATES])
_RETURNS_VALUE = np.isin(_CODES, [Operation.GET, Operation.EXCHANGE, Operation.READ_AND_UPDATE])
NUMBER_BYTES = 8
"""Size of the number at the start of a value."""


def encode(commands: Commands) -> ByteStringArray:
    """Return the commands as the service reads them."""
    operations, keys, draws, value_bytes, numbers = commands
    is_scan = operations == Operation.SCAN
    written_bytes = value_bytes * HAS_VALUE[operations] + is_scan
    expected_bytes = (operations == Operation.COMPARE_AND_SET) * (
        EXPECTED_BYTES.size + written_bytes
    )
    sizes = _HEADS.itemsize + expected_bytes + written_bytes
    ends = sizes.cumsum()
    flat = np.zeros(int(sizes.sum()), np.uint8)
    heads = np.empty(len(keys), _HEADS)
    heads["operation"], heads["key_bytes"], heads["key"] = operations, U32.itemsize, keys
    flat[(ends - sizes)[:, None] + _HEAD_BYTES] = heads[:, None].view(np.uint8)
    # All of a value is zero but its first byte. A scan has its number of keys there.
    rows = written_bytes.nonzero()
    written = np.where(is_scan, 1 + draws % np.uint64(SCANNED_KEYS_MAX), draws & np.uint64(3))
    flat[(ends - written_bytes)[rows]] = written[rows]
    if numbers is not None:
        rows = HAS_VALUE[operations].nonzero()
        # Overlapping windows: one begins at each byte.
        windows: Hashes = np.ndarray(max(0, len(flat) - NUMBER_BYTES + 1), "<u8", flat, 0, (1,))
        windows[(ends - written_bytes)[rows]] = numbers[rows]
    if len(rows := (expected_bytes > EXPECTED_BYTES.size).nonzero()[0]):
        expected_at = (ends - 2 * written_bytes)[rows]
        flat[expected_at] = draws[rows] >> np.uint64(62)
        lengths = written_bytes[rows, None].astype(U32)
        flat[expected_at[:, None] + _EXPECTED_BYTES_BEFORE] = lengths.view(np.uint8)
    return ByteStringArray(len(keys), VARIABLE_SIZE, sizes.astype(U32), flat)


def read_only(commands: ByteStringArray) -> NDArray[np.bool_]:
    """Return which of the commands are gets or scans."""
    operations = commands.prefixes(1)[:, 0]
    return np.isin(operations, READS)


def accesses(commands: Commands, replies: Bytes, absent: int = INITIAL) -> Accesses:
    """Return what commands have read and written; `absent` is the value if there was no key."""
    operations, numbers = commands.operations, commands.numbers
    if numbers is None:
        return _accesses_to_repeated_values(commands, replies)
    found = replies[:, 1:].copy().view(np.uint64)[:, 0]
    found = np.where(replies[:, 0] == Status.OK, found, np.uint64(absent))
    return Accesses(
        commands.keys,
        np.where(HAS_VALUE[operations], numbers, np.uint64(NOTHING)),
        np.where(_RETURNS_VALUE[operations], found, np.uint64(NOTHING)),
    )


def _accesses_to_repeated_values(commands: Commands, replies: Bytes) -> Accesses:
    """Return the same without numbers. A value is 1 + its first byte, and `INITIAL` is no key."""
    operations, statuses = commands.operations, replies[:, 0]
    draws = commands.draws * np.not_equal(commands.value_bytes, 0)
    found, written, expected = (
        1 + replies[:, 1].astype(np.uint64),
        1 + (draws & 3),
        1 + (draws >> 62),
    )
    is_ok, is_compared = statuses == Status.OK, operations == Operation.COMPARE_AND_SET
    is_delete = operations == Operation.DELETE
    return Accesses(
        commands.keys,
        np.select(
            [is_delete, HAS_VALUE[operations] & (is_ok | ~is_compared)],
            [np.uint64(INITIAL), written],
            np.uint64(NOTHING),
        ),
        np.select(
            [
                statuses == Status.NOT_FOUND,
                _RETURNS_VALUE[operations] | (statuses == Status.COMPARE_FAILED),
                is_compared,
            ],
            [np.uint64(INITIAL), found, expected],
            np.uint64(NOTHING),
        ),
        repeats_values=True,
        excluded=np.where(is_ok & is_delete, np.uint64(INITIAL), np.uint64(NOTHING)),
        compares=is_compared,
    )
