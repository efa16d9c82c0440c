# Three machines of your own, for Ray's cluster launcher: `ray up docs/cluster/on-premises.yaml`.
# Run the launcher in the checkout: it copies the current folder to every machine.
cluster_name: paxoscope

provider:
  type: local
  head_ip: 192.0.2.10 # Addresses at which the machines reach each other.
  worker_ips: [192.0.2.11, 192.0.2.12]

auth:
  ssh_user: paxoscope
  ssh_private_key: ~/.ssh/id_ed25519

min_workers: 2
max_workers: 2

file_mounts:
  "~/paxoscope-source": "."
  "~/.ray/auth_token": "~/.ray/auth_token" # Create it with `ray get-auth-token --generate`.
# Without its slash, "/results" would also match the package experiments/results.
rsync_exclude: ["/.git", "/.venv", "/results"]

setup_commands:
  - python3 -m venv ~/paxoscope-env
  - ~/paxoscope-env/bin/pip install -q -c ~/paxoscope-source/constraints.txt -e ~/paxoscope-source
  - grep -q paxoscope-env ~/.bashrc || sed -i '1i export RAY_AUTH_MODE=token PATH=~/paxoscope-env/bin:$PATH' ~/.bashrc

# By default Ray lowers the priority of its workers, which are the measured processes.
head_start_ray_commands:
  - ray stop
  - RAY_AUTH_MODE=token RAY_worker_niceness=0 ray start --head --port=6379 --dashboard-host=0.0.0.0 --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - ray stop
  - RAY_AUTH_MODE=token RAY_worker_niceness=0 ray start --address=$RAY_HEAD_IP:6379
