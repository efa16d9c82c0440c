"""Finds the mix of operations, such as gets and puts, in the trace file that some runs replayed.

Results store only a digest of that file, at the end of their column `own_digests`. So the file is
read again, if it still has that digest.
"""

from collections.abc import Iterable
from contextlib import suppress

import numpy as np

from actors.plugins.user_code import digest_file
from actors.services.kv_commands import Operation
from actors.services.trace_file import read_trace


def trace_mix(path: str, own_digests: Iterable[str]) -> dict[str, float]:
    """Return the share of each operation in a trace, by names such as "get".

    Empty if the file is not the one that the runs with these `own_digests` replayed.
    """
    with suppress(OSError, ValueError):  # The results may come from another machine.
        digest = digest_file(path)
        if all(run_digests.endswith(f"trace {digest}") for run_digests in own_digests):
            counts = np.bincount(read_trace(path).operations)
            shares = enumerate((counts / counts.sum()).tolist())
            return {Operation(kind).name.lower(): share for kind, share in shares if share}
    return {}
