"""Measure a cluster's machines: `ray submit CLUSTER.yaml docs/cluster/real_hosts.py`.

It compares JPaxos and S-Paxos within about five minutes. Submit it again to resume, or append
`-- --out results/second` to measure anew. Ray copies only this file to the head, where Paxoscope
finds the cluster.
"""

import argparse
import shlex
import sys

import paxoscope

CLUSTER_FILE = "docs/cluster/on-premises.yaml"

if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--out", default="~/results/real_hosts", help="result folder on the head")
    results = paxoscope.run("real_hosts", out=parser.parse_args().out)
    try:
        print(results)
        print(f"report: {results.report()}")
    finally:
        fetch = ["ray", "rsync-down", CLUSTER_FILE, str(results.folder), "cluster-results/"]
        print("\nTo explore the results with `paxoscope dashboard cluster-results`, fetch them:")
        print(f"  {shlex.join(fetch)}")
    sys.exit(0 if results else 1)
