#!/bin/bash
# Starts Ray on all nodes of a SLURM job, and runs a command on the first. In the checkout:
#   sbatch docs/cluster/slurm.sh paxoscope reproduce --quick
# The nodes must share your home folder.
#SBATCH --job-name=paxoscope
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=1
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --time=2:00:00
set -eu

fail() {
    echo "$*" >&2
    exit 2
}

[ $# -gt 0 ] || fail "name a command, as in: sbatch docs/cluster/slurm.sh paxoscope run demo"
. docs/cluster/node.sh # srun passes the variables and the limit on to the other nodes.
# /tmp/ray may belong to another user.
export RAY_TMPDIR=/tmp/ray-$SLURM_JOB_ID

# The head's address selects the network: each other node takes its own address on the route to it.
if [ -n "${INTERFACE:-}" ]; then
    head=$(ip -4 -oneline address show dev "$INTERFACE" | awk -F '[ /]+' '{print $4; exit}')
else
    head=$(getent ahostsv4 "$SLURMD_NODENAME" | awk '!/^127\./ {print $1; exit}')
fi
[ -n "$head" ] || fail "found no address of $SLURMD_NODENAME; set INTERFACE to one of its interfaces"

ray get-auth-token --generate > /dev/null
trap 'ray stop > /dev/null' EXIT # SLURM may not end daemons. The job has this node for itself.
ray start --head --node-ip-address="$head" --port=6379 --include-dashboard=false $RAY_PORT_OPTIONS
export RAY_ADDRESS=$head:6379

others=$((SLURM_JOB_NUM_NODES - 1))
if [ $others -gt 0 ]; then
    srun --nodes=$others --ntasks=$others --exclude="$SLURMD_NODENAME" --cpu-bind=none \
        ray start --address="$RAY_ADDRESS" --block $RAY_PORT_OPTIONS &
fi
timeout 300 python -P -c "
import ray, time
ray.init()
while sum(node['Alive'] for node in ray.nodes()) <= $others:
    time.sleep(1)
" || { echo "not all $SLURM_JOB_NUM_NODES nodes have joined Ray; see the errors above" >&2; exit 1; }

"$@"
