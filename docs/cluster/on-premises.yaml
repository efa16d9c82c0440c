# Three machines of your own, for Ray's cluster launcher: `ray up docs/cluster/on-premises.yaml`.
# Enter their addresses, your user and your key. Each needs rsync, and Python 3.11 or newer with venv.
# Run the launcher in the checkout: it copies the current folder to every machine.
cluster_name: paxoscope
# Anyone who can connect to Ray can run code on it. The launcher creates ~/.ray/auth_token if it is
# missing, and copies it to every machine. This needs Ray 2.61 or newer.
auth_mode: token

provider:
  type: local
  head_ip: 192.0.2.10 # Addresses at which the machines reach each other.
  worker_ips: [192.0.2.11, 192.0.2.12]

auth:
  ssh_user: paxoscope
  ssh_private_key: ~/.ssh/id_ed25519 # The head gets a copy, with which it starts the others.

file_mounts:
  "~/paxoscope-source": "."
# Without its slash, "/results" would also match the package experiments/results.
rsync_exclude: ["/.git", "/.venv", "/.*_cache", "/build", "/results", "/cluster-results"]

setup_commands:
  - python3 -m venv ~/paxoscope-env
  - ~/paxoscope-env/bin/pip install -q -c ~/paxoscope-source/constraints.txt -e ~/paxoscope-source
  - grep -q paxoscope-env ~/.bashrc || sed -i '1i export RAY_AUTH_MODE=token PATH=~/paxoscope-env/bin:$PATH' ~/.bashrc

# By default Ray lowers the priority of its workers, which are the measured processes.
head_start_ray_commands:
  - ray stop
  # After `ray down`, this file still lists the workers as running, so they would not be started.
  - rm -f /tmp/ray/cluster-paxoscope.state
  # All machines here have one node type. Version 2 of the autoscaler counts the head towards the
  # `min_workers` of that type, and so starts one worker too few. Version 1 counts correctly.
  - RAY_enable_autoscaler_v2=0 RAY_worker_niceness=0 ray start --head --port=6379 --dashboard-host=0.0.0.0 --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - ray stop
  - RAY_worker_niceness=0 ray start --address=$RAY_HEAD_IP:6379
