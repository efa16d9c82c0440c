"""Partitions requests by the hash of their keys, among groups or among hosts."""

from typing import Any

import numpy as np

from actors.protocols.execution.service import Workload, is_keyed
from actors.protocols.request_batch import U32, U32s

# The multipliers come from SplitMix64.
_FIRST_MULTIPLIER = 0xBF58_476D_1CE4_E5B9
_SECOND_MULTIPLIER = 0x94D0_49BB_1331_11EB
_UINT64_MASK = (1 << 64) - 1
"""Cuts a Python integer to 64 bits, as uint64 does by overflow."""


def partition(workload: Workload, clients: U32s, sequences: U32s, parts: int) -> U32s:
    """Return the part of each (client, sequence), from 0. Requests with equal keys share it.

    Unless the workload is a `KeyedWorkload`, each request counts as having a key of its own.
    """
    if is_keyed(workload):
        keys = workload.keys(clients, sequences).astype(np.uint64)
    elif len(clients) == 1:  # CPU-bound groups send single requests. Integers are much faster.
        key = (clients.item() << 32) | int(sequences.item())
        return np.array([_hash(key) % parts], U32)
    else:
        keys = (clients.astype(np.uint64) << np.uint64(32)) | sequences
    return np.asarray(_hash(keys) % parts, U32)


def _hash(keys: Any) -> Any:  # The types of numpy take the results for signed.
    """Return a 32-bit hash of an integer, or of each one in an array of uint64."""
    mixed = (keys * _FIRST_MULTIPLIER) & _UINT64_MASK
    mixed ^= mixed >> 32
    return ((mixed * _SECOND_MULTIPLIER) & _UINT64_MASK) >> 32
