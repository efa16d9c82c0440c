"""Measures the time to record and to judge the history of a key-value store. Run it by hand.

    python -m tests.benchmarks.histories [--operations 1000000] [--unknown 100] [--keys 1000]

The store is correct in one run, and in another it serves its last reads from a stale copy.
"""

import argparse
import random
import time
from itertools import product

import numpy as np

from actors.protocols.config import WorkloadConfig, Writes
from actors.protocols.request_batch import U32, ByteStringArray
from actors.protocols.verdict.history_verdict import Histories, History, HistoryRecorder
from actors.services.kv import SERVICE, KvService
from actors.services.kv_commands import READS

TARGET = "60 s to judge a million operations, 100 of them unknown"
WRITES: tuple[Writes, ...] = ("put", "mixed")
STALE_FROM = 0.9
"""The share of the operations after which a stale store no longer updates its copy."""


def main() -> None:
    """Judge correct and stale stores, with values that are unique and values that repeat."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--operations", type=int, default=1_000_000)
    parser.add_argument("--unknown", type=int, default=100)
    parser.add_argument("--keys", type=int, default=1000)
    options = parser.parse_args()
    print(f"target: {TARGET}")
    print(f"recording: {recording_s(options.operations) * 1e6:.1f} µs of CPU for each operation")
    for writes, is_stale in product(WRITES, (False, True)):
        config = WorkloadConfig(
            service="kv", kv_writes=writes, kv_keys=options.keys, clients=64, request_bytes=16
        )
        history = record_store(config, options.operations, options.unknown, is_stale=is_stale)
        began_s = time.process_time()
        verdict = Histories(SERVICE.workload(config), [[history]]).judge()
        store, cpu_s = "stale" if is_stale else "correct", time.process_time() - began_s
        print(f"{writes}, {store} store: {verdict.decision} after {cpu_s:.1f} s of CPU")
        for sentence in verdict.proof:
            print(f"    {sentence}")


def recording_s(operations: int) -> float:
    """Return the CPU time that the recorder needs for an operation."""
    recorder = HistoryRecorder(SERVICE.workload(WorkloadConfig(service="kv")), 1)
    began_s = time.process_time()
    for sequence in range(operations):
        recorder.sent(0, sequence, 0.0)
        recorder.ok(0, sequence, b"\0", 1.0)
    return (time.process_time() - began_s) / operations


def record_store(
    config: WorkloadConfig, operations: int, unknown: int, failed: int = 0, *, is_stale: bool
) -> History:
    """Return the history of a store that executes an operation every millisecond.

    The operations of different clients overlap. Every second unknown one takes effect.
    """
    rng, workload = random.Random(1), SERVICE.workload(config)
    lost = rng.sample(range(operations), unknown + failed)
    unknowns, failures = set(lost[:unknown]), set(lost[unknown:])
    skipped = failures | set(lost[:unknown:2])
    rounds, clients = np.divmod(np.arange(operations, dtype=U32), config.clients)
    recorder, store, copy = HistoryRecorder(workload, 1), KvService(), KvService()
    stale_from = int(STALE_FROM * operations) if is_stale else operations
    for number, command in enumerate(workload.commands(clients, rounds + 1).values()):
        client, sequence = number % config.clients, number // config.clients + 1
        if number == stale_from:
            copy.restore(store.snapshot())
        recorder.sent(client, sequence, (number - rng.uniform(0, config.clients / 2)) / 1e3)
        if number not in skipped:
            server = copy if number >= stale_from and command[0] in READS else store
            (reply,) = server.execute(ByteStringArray.from_bytes_list([command])).values()
        if number in failures:
            recorder.failed(client, sequence)
        elif number in unknowns:
            recorder.unknown(client, sequence)
        else:
            replied_s = (number + rng.uniform(0, config.clients / 2)) / 1e3
            recorder.ok(client, sequence, reply, replied_s)
    return recorder.history()


if __name__ == "__main__":
    main()
