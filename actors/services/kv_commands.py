"""The commands of the key-value store and their replies.

A command, little-endian, where `rest` is the remainder:

    operation u8 | key_bytes u16 | key | rest

    1 get               rest is empty
    2 put               rest is the value
    3 compare-and-set   rest is expected_bytes u32 | expected | value; if expected_bytes is
                        0xFFFFFFFF, no `expected` follows, and the key must not exist
    4 delete            rest is empty
    5 exchange          rest is the value, which replaces the key's value
    6 scan              rest is keys u8; keys are read as little-endian numbers
    7 update            rest replaces the first bytes of the value, which stays as long as it was
    8 read and update   the same, and returns the former value

A reply is `status u8 | value`:

    0 ok                value is the key's value for get, its former value for exchange and for
                        read and update; for scan, the values of this key and the `keys - 1` numbers
                        below it, as a msgpack array without those that do not exist; otherwise
                        empty
    1 not found         value is empty; for get, delete, a compare-and-set that expects a value, and
                        an exchange or read and update that has set a new key
    2 compare failed    value is the key's value
    3 malformed         value is empty; the command is invalid and changed nothing

A workload draws many `Commands` at once, as arrays with a row for each. `encode` turns them into
these bytes. `accesses` tells the linearizability checker what each has read and written.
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
"""The `expected_bytes` of a compare-and-set whose key must not exist."""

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
    """A random number for each command. Its value, expected value or scan length follow from it."""
    value_bytes: Sizes | int
    numbers: Hashes | None = None
    """A unique number that each value begins with. Without them, it begins with 0, 1, 2 or 3."""


NUMBER_BYTES = 8
"""Size of the number at the start of a value."""

_HEADS = np.dtype([("operation", np.uint8), ("key_bytes", "<u2"), ("key", U32)])
_HEAD_OFFSETS = np.arange(_HEADS.itemsize)
_LENGTH_OFFSETS = np.arange(-EXPECTED_BYTES.size, 0)
"""Where the bytes of `expected_bytes` are, relative to the expected value."""

_CODES = np.arange(len(Operation) + 1)
_REPLACES = (Operation.PUT, Operation.COMPARE_AND_SET, Operation.EXCHANGE)
HAS_VALUE = np.isin(_CODES, [*_REPLACES, *UPDATES])
"""Indexed by an operation: whether its command carries a value."""
_RETURNS_VALUE = np.isin(_CODES, [Operation.GET, Operation.EXCHANGE, Operation.READ_AND_UPDATE])
"""Indexed by an operation: whether its reply carries the former value."""


def encode(commands: Commands) -> ByteStringArray:
    """Return the commands as the service reads them."""
    operations, keys, draws, value_bytes, numbers = commands

    # Each command is a head, then what a compare-and-set expects, then what is written.
    is_scan = operations == Operation.SCAN
    is_compare_and_set = operations == Operation.COMPARE_AND_SET
    written_bytes = value_bytes * HAS_VALUE[operations] + is_scan  # A scan has one byte there.
    expected_bytes = is_compare_and_set * (EXPECTED_BYTES.size + written_bytes)
    sizes = _HEADS.itemsize + expected_bytes + written_bytes
    ends = sizes.cumsum()
    buffer = np.zeros(int(sizes.sum()), np.uint8)

    heads = np.empty(len(keys), _HEADS)
    heads["operation"] = operations
    heads["key_bytes"] = U32.itemsize
    heads["key"] = keys
    starts = ends - sizes
    buffer[starts[:, None] + _HEAD_OFFSETS] = heads[:, None].view(np.uint8)

    # A value is all zeros but for its first byte, which is the lowest two bits of the draw. In a
    # scan, that byte is the number of keys.
    (rows,) = written_bytes.nonzero()
    first_bytes = np.where(is_scan, 1 + draws % np.uint64(SCANNED_KEYS_MAX), draws & np.uint64(3))
    buffer[(ends - written_bytes)[rows]] = first_bytes[rows]
    if numbers is not None:
        (rows,) = HAS_VALUE[operations].nonzero()
        # A view in which a 64-bit number begins at each byte, to write numbers at any position.
        windows: Hashes = np.ndarray(max(0, len(buffer) - NUMBER_BYTES + 1), "<u8", buffer, 0, (1,))
        windows[(ends - written_bytes)[rows]] = numbers[rows]

    # A compare-and-set expects a value as long as its new one, whose first byte is the highest two
    # bits of the draw.
    (rows,) = (expected_bytes > EXPECTED_BYTES.size).nonzero()
    if len(rows):
        expected_starts = (ends - 2 * written_bytes)[rows]
        buffer[expected_starts] = draws[rows] >> np.uint64(62)
        lengths = written_bytes[rows, None].astype(U32)
        buffer[expected_starts[:, None] + _LENGTH_OFFSETS] = lengths.view(np.uint8)
    return ByteStringArray(len(keys), VARIABLE_SIZE, sizes.astype(U32), buffer)


def read_only(commands: ByteStringArray) -> NDArray[np.bool_]:
    """Return which of the commands are gets or scans."""
    operations = commands.prefixes(1)[:, 0]
    return np.isin(operations, READS)


def accesses(commands: Commands, replies: Bytes, absent: int = INITIAL) -> Accesses:
    """Return what commands have read and written; `absent` is the value if there was no key."""
    operations = commands.operations
    numbers = commands.numbers
    if numbers is None:
        return _accesses_to_repeated_values(commands, replies)
    returned = replies[:, 1:].copy().view(np.uint64)[:, 0]  # The number that follows the status.
    returned = np.where(replies[:, 0] == Status.OK, returned, np.uint64(absent))
    return Accesses(
        commands.keys,
        np.where(HAS_VALUE[operations], numbers, np.uint64(NOTHING)),
        np.where(_RETURNS_VALUE[operations], returned, np.uint64(NOTHING)),
    )


def _accesses_to_repeated_values(commands: Commands, replies: Bytes) -> Accesses:
    """Return what commands have read and written if their values have no unique numbers.

    A value is then represented by 1 + its first byte, and a missing key by `INITIAL`.
    """
    missing = np.uint64(INITIAL)
    nothing = np.uint64(NOTHING)
    operations = commands.operations
    statuses = replies[:, 0]
    draws = commands.draws * np.not_equal(commands.value_bytes, 0)  # An empty value counts as 0.
    returned = 1 + replies[:, 1].astype(np.uint64)
    new_value = 1 + (draws & 3)  # The same bits of the draw as in `encode`.
    expected = 1 + (draws >> 62)
    is_ok = statuses == Status.OK
    is_compare_and_set = operations == Operation.COMPARE_AND_SET
    is_delete = operations == Operation.DELETE
    has_written = HAS_VALUE[operations] & (is_ok | ~is_compare_and_set)
    shows_value = _RETURNS_VALUE[operations] | (statuses == Status.COMPARE_FAILED)
    written = np.select([is_delete, has_written], [missing, new_value], nothing)
    read = np.select(
        [statuses == Status.NOT_FOUND, shows_value, is_compare_and_set],
        [missing, returned, expected],
        nothing,
    )
    return Accesses(
        commands.keys,
        written,
        read,
        repeats_values=True,
        # A successful delete does not show the value, but proves that the key was not missing.
        excluded=np.where(is_ok & is_delete, missing, nothing),
        compares=is_compare_and_set,
    )
