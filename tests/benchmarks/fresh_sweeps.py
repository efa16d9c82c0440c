"""Checks that a user's own sweep on Ray gets an answer that does not depend on what it leaves open.

    python -m tests.benchmarks.fresh_sweeps FIRST_SEED [--count 8] [--out FOLDER]

Each sweep compares JPaxos and S-Paxos. The seeds take turns to set the clients, the hosts, the
request size or a fault, and each draws up to two more of these. Nothing else is set.

For each, the output has the answer, the time and all warnings. Then the runs that decide the answer
are repeated by hand, in turn with other windows and batches, and with more clients at a peak or a
shorter client timeout with faults. The tuned ratio gives each protocol its best variant, which
should change the ratio of the unchanged variant by at most 20%.
"""

import argparse
import random
import tempfile
import time
from pathlib import Path
from typing import Any

import tomli_w

import paxoscope
from experiments.runner.search.peak_settings import TUNED
from experiments.schema.rows import Run, cell, runs_in

PROTOCOLS = ["jpaxos", "spaxos"]
VALUES: dict[str, list[Any]] = {
    "clients": [20, 200, 2000, 10_000],
    "replicas": [3, 5, 7],
    "request_bytes": [64, 256, 1000, 4000],
    "faults": ["1 kill host leader", "1 pause host leader", "1 kill host follower"],
}
KEPT = (*VALUES, *TUNED, "protocol", "soft_quota_cores", "cores_per_host")
KEPT += ("requests_per_frame_max", "lagging_replicas")
REPEATS = 2


def drawn(seed: int) -> dict[str, Any]:
    draw, keys = random.Random(seed), list(VALUES)
    first = keys.pop(seed % len(keys))
    return {
        key: draw.choice(VALUES[key]) for key in [first, *draw.sample(keys, draw.randint(0, 2))]
    }


def variants(run: Run) -> dict[str, dict[str, Any]]:
    """Return the settings of a deciding run, and what a user might try in their place."""
    chosen = {key: cell(run, key) for key in KEPT}
    prefix = "dissemination_" * (run["protocol"] == "spaxos")
    window, size = f"{prefix}window", f"{prefix}batch_bytes_max"
    narrow: dict[str, float] = {window: 1, size: 1 << 20}
    wide = {window: 4 * chosen[window], "frame_bytes_max": 64 << 20}
    if run["faults"]:
        narrow["client_timeout_ms"] = max(10, run["client_timeout_ms"] / 3)
    elif run["peak_role"]:
        wide["clients"] = 2 * run["clients"]
    return {"chosen": chosen, "narrow": chosen | narrow, "wide": chosen | wide}


def tuned_by_hand(results: paxoscope.Results, folder: Path) -> str:
    deciding = results.runs[results.runs["peak_role"] != "rate"].drop_duplicates("protocol")
    cases = {
        f"{run['protocol']} {name}": settings
        for run in runs_in(deciding)
        for name, settings in variants(run).items()
    }
    suite = folder.with_suffix(".toml")
    suite.write_text(tomli_w.dumps({"repeats": REPEATS, "cases": cases}))
    has_faults = deciding["faults"].any()
    measure = "unavailability_s" if has_faults else "throughput_rps"
    medians = paxoscope.run(suite, out=folder).runs.groupby("case")[measure].median()
    of_protocols = [medians[medians.index.str.startswith(name)] for name in PROTOCOLS]
    jpaxos, spaxos = (each.min() if has_faults else each.max() for each in of_protocols)
    chosen = medians["spaxos chosen"] / medians["jpaxos chosen"]
    values = ", ".join(f"{case} {value:.3g}" for case, value in medians.items())
    change = spaxos / jpaxos / chosen - 1
    return f"{chosen:.2f} as chosen, {spaxos / jpaxos:.2f} tuned ({change:+.0%}); {values}"


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--count", type=int, default=8)
    parser.add_argument("--out", type=Path, help="keeps the results")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        out = arguments.out or Path(temporary)
        for seed in range(arguments.first_seed, arguments.first_seed + arguments.count):
            settings, started_s = drawn(seed), time.monotonic()
            results = paxoscope.run(out=out / str(seed), protocol=PROTOCOLS, **settings)
            print(f"{seed}: {settings}, {time.monotonic() - started_s:.0f} s")
            print(f"  {results.findings.sentence}")
            print(f"  warnings: {results.warnings['rule'].value_counts().to_dict()}", flush=True)
            print(f"  {tuned_by_hand(results, out / f'{seed}-tuned')}", flush=True)


if __name__ == "__main__":
    main()
