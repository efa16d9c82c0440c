# The environment of Ray on each machine. Source it before `ray start`: . docs/cluster/node.sh
# It prints nothing, because ~/.bashrc sources it, and rsync would fail.
export PATH=~/paxoscope-env/bin:$PATH

# Anyone who can connect to Ray can run code on it.
export RAY_AUTH_MODE=token

# By default Ray lowers the priority of its workers, which are the measured processes.
export RAY_worker_niceness=0

# By default a machine with Python 3.14.8 cannot join a head with 3.14.2.
export RAY_DEFAULT_PYTHON_VERSION_MATCH_LEVEL=minor

# By default all machines use the head's TMPDIR, which may be missing there, or too long for sockets.
export RAY_TMPDIR=/tmp

# `ray start` keeps the soft limit of open files, which is often 1,024.
ulimit -Sn "$(ulimit -Hn)"

# A firewall can only open ports that are known. These options of `ray start` fix those that Ray would
# draw at random, and leave the last 1,000 of its workers' ports to the actors.
export PAXOSCOPE_PORTS=19000-19999
export RAY_PORT_OPTIONS="--max-worker-port=18999 --node-manager-port=6380 --object-manager-port=6381
  --runtime-env-agent-port=6382 --dashboard-agent-grpc-port=6383 --dashboard-agent-listen-port=6384
  --metrics-export-port=6385"
