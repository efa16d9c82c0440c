"""Counts the cases of the default check in which each pair of features takes effect.

    python -m tests.benchmarks.feature_pairs.measure [--protocol spaxos] [--seeds 1..84]

It prints the rarest pairs. Use it after changing the scenarios or their shares.
"""

import argparse
import statistics
import time
from collections import Counter
from inspect import signature

import paxoscope
from experiments.cli.check import parse_seeds
from experiments.extras.checking.case_options import replay_command
from experiments.extras.checking.seeds import cases
from tests.support.checker_features import Pair, observe, valid_pairs

DEFAULT_SEEDS = signature(paxoscope.check).parameters["seeds"].default
SHOWN_MAX = 15


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", choices=("jpaxos", "spaxos"), default="jpaxos")
    parser.add_argument("--seeds", type=parse_seeds, default=DEFAULT_SEEDS)
    options = parser.parse_args()
    chosen = [*cases([options.protocol], (), options.seeds, "all")]
    seen: Counter[Pair] = Counter()
    began_s = time.process_time()
    for case in chosen:
        pairs, problems = observe(case)
        seen.update(pairs)
        if problems:
            print(f"failed: {replay_command(case)}")
    print(f"{len(chosen):,} cases in {time.process_time() - began_s:.0f} s of CPU time")
    valid = sorted(valid_pairs(options.protocol), key=lambda pair: seen[pair])
    counts = [seen[pair] for pair in valid]
    median = statistics.median(counts)
    print(f"{len(valid)} valid pairs, {counts.count(0)} never seen, median {median:g} cases")
    for pair in valid[:SHOWN_MAX]:
        print(f"{seen[pair]:5}  {' + '.join(sorted(pair))}")


if __name__ == "__main__":
    main()
