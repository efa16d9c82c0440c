"""What requests read and write, as a workload describes it for the check of linearizability."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.uint64]

INITIAL = 0
"""The value of a key that nobody has written. Only the first write replaces it."""
NOTHING = 2**64 - 1
"""In place of a value: the request reads or writes none, or it is not known which."""


class Accesses(NamedTuple):
    """What requests do with the keys of a store, a row each."""

    keys: Numbers
    written: Numbers
    """The value that a request writes, or `NOTHING`."""
    read: Numbers
    """The value that it returns, `INITIAL` or `NOTHING`."""
    repeats_values: bool = False
    """Whether requests write the same few values, and not a different one each."""
    excluded: Numbers | None = None
    """A value that a request has not found, or `NOTHING`. A delete excludes `INITIAL`."""
    compares: NDArray[np.bool_] | None = None
    """Whether a request writes only if it finds `read`, which is known before its reply."""
