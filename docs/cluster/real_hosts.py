"""Measure a cluster's machines: `ray submit CLUSTER.yaml docs/cluster/real_hosts.py`.

It compares JPaxos and S-Paxos within about five minutes. Submit it again to resume. Ray copies
this file to the head, where Paxoscope finds the cluster.
"""

import sys

import paxoscope

if __name__ == "__main__":
    results = paxoscope.run("real_hosts", out="~/results/real_hosts")
    print(results.table())
    print("\nFetch the results to your machine, and explore them:")
    print("  ray rsync-down CLUSTER.yaml results/ cluster-results/")
    print("  paxoscope dashboard cluster-results")
    sys.exit(0 if results else 1)
