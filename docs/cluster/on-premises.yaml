# Four machines of your own, for Ray's cluster launcher: `ray up docs/cluster/on-premises.yaml`.
# Three run the hosts, and one the clients. If you have only three, remove a worker: the clients then join a host.
# Enter their addresses, your user and your key. Each needs rsync, and the same Python 3.x (3.11 or newer) with venv.
# Run the launcher in the checkout: it copies the current folder to every machine.
cluster_name: paxoscope
# Anyone who can connect to Ray can run code on it. The launcher creates ~/.ray/auth_token if it is
# missing, and copies it to every machine. This needs Ray 2.61 or newer.
auth_mode: token

provider:
  type: local
  head_ip: 192.0.2.10 # Addresses in the network that you want to measure.
  worker_ips: [192.0.2.11, 192.0.2.12, 192.0.2.13]
  # external_head_ip: 203.0.113.10 # If you reach the head only by another network.

auth:
  ssh_user: paxoscope
  ssh_private_key: ~/.ssh/id_ed25519 # Without a passphrase: the head starts the others with a copy.

file_mounts:
  "~/paxoscope-source": "."
# Without its slash, "/results" would also match the package experiments/results.
rsync_exclude: ["/.git", "/.venv", "/.*_cache", "/build", "/results", "/cluster-results"]

setup_commands:
  - python3 -m venv ~/paxoscope-env
  - ~/paxoscope-env/bin/pip install -q -c ~/paxoscope-source/constraints.txt -e ~/paxoscope-source
  - bash ~/paxoscope-source/docs/cluster/prepare.sh # Appends a line to ~/.bashrc.

head_start_ray_commands:
  - . ~/paxoscope-source/docs/cluster/node.sh && ray stop
  # After `ray down`, this file still lists the workers as running, so they would not be started.
  - rm -f /tmp/ray/cluster-paxoscope.state
  # All machines here have one node type. Version 2 of the autoscaler counts the head towards the
  # `min_workers` of that type, and so starts one worker too few. Version 1 counts correctly.
  # Ray would ignore head_ip, and take the address of the default route. The head's copy of this file is JSON.
  - >-
    . ~/paxoscope-source/docs/cluster/node.sh &&
    head_ip=$(python -P -c 'import json, socket, sys; print(socket.gethostbyname(json.load(sys.stdin)["provider"]["head_ip"]))' < ~/ray_bootstrap_config.yaml) &&
    RAY_enable_autoscaler_v2=0 ray start --head --node-ip-address=$head_ip --port=6379 $RAY_PORT_OPTIONS
    --dashboard-host=0.0.0.0 --autoscaling-config=~/ray_bootstrap_config.yaml
# A worker takes its own address on the route to the head.
worker_start_ray_commands:
  - . ~/paxoscope-source/docs/cluster/node.sh && ray stop
  - . ~/paxoscope-source/docs/cluster/node.sh && ray start --address=$RAY_HEAD_IP:6379 $RAY_PORT_OPTIONS
