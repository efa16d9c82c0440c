"""Reproduce the S-Paxos paper on a cluster: `ray submit CLUSTER.yaml docs/cluster/reproduce.py`.

Options follow two dashes, as in `ray submit CLUSTER.yaml docs/cluster/reproduce.py -- --full`.
With `-- measured`, the machines of the cluster are the hosts, and nothing is modelled.
Submit it again to resume. Ray copies this file to the head, where Paxoscope finds the cluster.
"""

import argparse
import json
import shlex
import subprocess
import sys
from pathlib import Path

parser = argparse.ArgumentParser(epilog="Other options go to `paxoscope reproduce`.")
parser.add_argument("--full", action="store_true", help="use all runs, not only the quick ones")
parser.add_argument("--name", help="name of the result folder, below ~/results")
parser.add_argument("--out", help="result folder on the head, in place of --name")
options, others = parser.parse_known_args()

name = "reproduction-measured" if "measured" in others else "reproduction"
name = options.name or (name if options.full else f"{name}-quick")
folder = Path(options.out or Path.home() / "results" / name).expanduser().absolute()
command = [sys.executable, "-P", "-m", "paxoscope", "reproduce", *others, "--out", str(folder)]
if not options.full:
    command.append("--quick")
exit_code = subprocess.call(command)  # noqa: S603 - the arguments are the user's own.

if (folder / "report.html").exists():
    copy = Path.home() / "ray_bootstrap_config.yaml"  # The head's copy of the cluster file is JSON.
    is_aws = copy.is_file() and json.loads(copy.read_text())["provider"]["type"] == "aws"
    cluster_file = "docs/cluster/aws.yaml" if is_aws else "docs/cluster/on-premises.yaml"
    fetch = ["ray", "rsync-down", cluster_file, str(folder), "cluster-results/"]
    print(f"\nTo open cluster-results/{folder.name}/report.html, fetch the results:")
    print(f"  {shlex.join(fetch)}")
sys.exit(exit_code)
