"""Partitions requests by the hash of their keys, among groups or among hosts."""

import numpy as np

from actors.protocols.execution.service import Workload, is_keyed
from actors.protocols.request_batch import U32, U32s

_ODD = np.uint64(0xBF58_476D_1CE4_E5B9), np.uint64(0x94D0_49BB_1331_11EB)
"""The multipliers of SplitMix64."""
_HALF = np.uint64(32)


def partition(workload: Workload, clients: U32s, sequences: U32s, parts: int) -> U32s:
    """Return the part of each (client, sequence), from 0. Requests with equal keys share it.

    Unless the workload is a `KeyedWorkload`, each request counts as having a key of its own.
    """
    if is_keyed(workload):
        keys = workload.keys(clients, sequences).astype(np.uint64)
    else:
        keys = clients.astype(np.uint64) << _HALF | sequences
    keys *= _ODD[0]
    keys ^= keys >> _HALF
    keys *= _ODD[1]
    return (keys >> _HALF).astype(U32) % U32.type(parts)
