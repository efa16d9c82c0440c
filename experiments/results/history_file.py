"""Writes the history of an unsafe run in Jepsen's EDN, which `paxoscope judge` reads."""

import math

import numpy as np

from actors.protocols.clients.answer_log import NO_HOST
from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.operations import READER, Operations


def to_edn(operations: Operations) -> str:
    """Return operations as a history with keys. A write that has found a value is a `:cas`."""
    events = []
    spare = int(operations.clients.max()) + 1  # A process has one operation under way at most.
    times_s = np.append(operations.sent_s, operations.replied_s)
    first_s, last_s = np.quantile(times_s[np.isfinite(times_s)], [0, 1]).tolist()
    for row, operation in enumerate(zip(*(each.tolist() for each in operations), strict=True)):
        key, written, read, excluded, sent_s, replied_s, client, host = operation
        new, old = ("nil" if each in (INITIAL, NOTHING) else each for each in (written, read))
        if written == NOTHING:
            f, asked, found = "read", "nil", old
        else:
            f, asked = ("write", new) if read == NOTHING else ("cas", f"[{old} {new}]")
            found = asked
        # What another clock has timed lasts from the first line to the last.
        is_timed = math.isfinite(sent_s)
        is_ok = math.isfinite(replied_s) or (not is_timed and read != NOTHING and replied_s > 0)
        end = "ok" if is_ok else "fail" if math.isnan(replied_s) else "info"
        rest = f', :node "host {host}"' * (host != NO_HOST) + ", :error :refused" * (end == "fail")
        rest += ", :existed true" * (excluded == INITIAL) + ", :final? true" * (client == READER)
        process = client if client != READER and is_timed and end != "info" else spare + row
        for time_s, is_end in ((sent_s, False), (replied_s if is_ok else sent_s, True)):
            fields = f":{end}, :f :{f}, :value [{key} {found}]{rest}"
            fields = fields if is_end else f":invoke, :f :{f}, :value [{key} {asked}]"
            time_ns = round(1e9 * (min(max(time_s, first_s), last_s) - first_s))
            line = f"{{:process {process}, :time {time_ns}, :type {fields}}}\n"
            events.append((time_s, is_end and is_ok, row, is_end, line))
    return "".join(line for *_, line in sorted(events))
