"""Measure a cluster's machines: `ray submit CLUSTER.yaml docs/cluster/real_hosts.py`.

It compares JPaxos and S-Paxos twice, for up to ten minutes each: with the leader's CPU as the
bottleneck, and with its link. Submit it again to resume, or append `-- --out results/second` to
measure anew. Ray copies only this file to the head, where Paxoscope finds the cluster.
"""

import argparse
import itertools
import json
import shlex
import sys
import tomllib
from pathlib import Path

import paxoscope

SUITES = ("leader_cpu", "leader_link")


def main() -> int:
    """Run the suites, and end with their answers."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--out", default="~/results/leader", help="result folder on the head")
    out = Path(parser.parse_args().out).expanduser().absolute()
    measured = {}
    try:
        for suite, folder in folders_by_suite(out).items():
            measured[suite] = results = paxoscope.run(suite, out=folder)
            print(results)
            print(f"report: {results.report()}\n", flush=True)
    finally:
        if out.is_dir():
            print("To explore the results with `paxoscope dashboard cluster-results`, fetch them:")
            print_ray_command("rsync-down", str(out), "cluster-results/")
    if all(results.is_complete for results in measured.values()):
        print("To measure anew, such as after changing the machines:")
        print_ray_command("submit", "docs/cluster/real_hosts.py", "--", "--out", unused(out))
    print()
    for suite, results in measured.items():
        print(f"{suite}: {results.findings.sentence}")
    return 0 if all(measured.values()) else 1


def folders_by_suite(out: Path) -> dict[str, Path]:
    """Return a subfolder for each suite. A folder that holds one suite itself is only resumed."""
    if (out / "suite.toml").is_file():
        return {tomllib.loads((out / "suite.toml").read_text())["name"]: out}
    return {suite: out / suite for suite in SUITES}


def unused(folder: Path) -> str:
    """Return the path of a new folder beside this one."""
    paths = (f"{folder}-{number}" for number in itertools.count(2))
    return next(path for path in paths if not Path(path).exists())


def print_ray_command(verb: str, *arguments: str) -> None:
    """Print a command for the example file of this cluster. The head has a copy of it, as JSON."""
    copy = Path.home() / "ray_bootstrap_config.yaml"
    is_aws = copy.is_file() and json.loads(copy.read_text())["provider"]["type"] == "aws"
    cluster_file = "docs/cluster/aws.yaml" if is_aws else "docs/cluster/on-premises.yaml"
    print(f"  {shlex.join(['ray', verb, cluster_file, *arguments])}")


if __name__ == "__main__":
    sys.exit(main())
