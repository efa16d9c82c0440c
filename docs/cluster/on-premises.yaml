# Four machines of your own, for Ray's cluster launcher: `ray up docs/cluster/on-premises.yaml`.
# Three run the hosts, and one the clients. If you have only three, remove a worker: the clients then join a host.
# Enter their addresses and your user. Each needs rsync, and Python 3.14 with venv.
# Run the launcher in the checkout: it copies Paxoscope's code from there to every machine.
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
  # The head keeps a copy of this key, to start the others. So create one for these machines only:
  #   ssh-keygen -t ed25519 -N '' -f ~/.ssh/paxoscope
  #   ssh-copy-id -i ~/.ssh/paxoscope USER@MACHINE
  ssh_private_key: ~/.ssh/paxoscope

file_mounts:
  "~/paxoscope-source": "."
  "~/paxoscope-source/docs/cluster/node.sh": docs/cluster/node.sh
  "~/paxoscope-source/docs/cluster/prepare.sh": docs/cluster/prepare.sh
  "~/paxoscope-source/.ray-up-exclude": .ray-up-exclude # If it is missing, `ray up` fails.
# That file excludes the whole checkout, and the patterns with "+" include what the installation needs.
# Other transfers, such as `ray rsync-down`, stay complete.
rsync_filter: [.ray-up-exclude]
rsync_exclude: [
  + /pyproject.toml, + /constraints.txt, + /README.md, + /LICENSE,
  + /actors/, + /dashboards/, + /experiments/, + /paxoscope/, "+ /*/[a-z]*/", "+ /*/**/[a-z]*/",
  "+ /*/[!.]*.py", "+ /*/**/[!.]*.py", + /*/py.typed,
  + /dashboards/**.css, + /dashboards/**.html, + /dashboards/**.js,
  + /dashboards/grafana/paxoscope.json, + /dashboards/playground/site/pyodide-lock.json,
  + /experiments/suites/**.toml, + /experiments/suite/evaluations.toml,
  + /experiments/schema/columns.toml, + /experiments/model/validation.json,
  + /experiments/reproduction/validation.toml, + /experiments/reproduction/real_hosts/measurement.json,
  + /experiments/storage/*_readme.txt, + /experiments/storage/repeat.sh,
  + /experiments/text/methods/references.bib,
]

setup_commands:
  - python3.14 -m venv ~/paxoscope-env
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
