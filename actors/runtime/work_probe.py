"""Times a small fixed piece of work, to tell how fast the calling thread's core is just now.

CPU time is not work. Sibling threads, cold caches and a virtual machine's neighbours change the
cost of a request up to twofold. The probe resembles a host's work, and suffers as that does.

It has a fixed length and no warm-up. A length that followed the step would favour a protocol with
short steps, and a warm-up would hide the cold caches. `tests.benchmarks.quota_probes` validates it.
"""

import statistics
import time
from collections.abc import Callable

import msgspec

_MESSAGES = 400
"""They take about 0.1 ms. Stored results hold this time, so never change the work."""

_USUAL_SAMPLES = 200
_PAUSE_S = 0.01


class _Message(msgspec.Struct, array_like=True):
    client: int
    sequence: int
    payload: bytes


_encode, _decode = msgspec.msgpack.Encoder().encode, msgspec.msgpack.Decoder(_Message).decode


def probe_ms() -> float:
    """Return the CPU time of the probe."""
    began_s, began_cpu_s = time.perf_counter(), time.thread_time()
    for number in range(_MESSAGES):
        _decode(_encode(_Message(number, number, b"")))
    # The CPU clock of a sandbox such as gVisor may not tick in that time.
    return 1e3 * (time.thread_time() - began_cpu_s or time.perf_counter() - began_s)


def usual_probe_ms(probe: Callable[[], float] = probe_ms) -> float:
    """Return the time that nine of ten probes stay within, with pauses as between a host's steps.

    That takes two seconds. A virtual core alternates between speeds, and a median would pick either
    by chance. The slow one is also the only one that the machine can always afford.
    """
    times_ms = []
    for _ in range(_USUAL_SAMPLES):
        time.sleep(_PAUSE_S)
        times_ms.append(probe())
    return statistics.quantiles(times_ms, n=10)[-1]
