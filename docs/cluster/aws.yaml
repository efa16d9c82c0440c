# A head for clients and up to three hosts on AWS, for Ray's cluster launcher: `ray up docs/cluster/aws.yaml`.
# Only the head runs at first. A sweep starts the hosts that it needs, and they end once they are idle.
# Run the launcher in the checkout: it copies Paxoscope's code from there to every machine.
# Enter an image with Python 3.14 as ImageId, because Ray's default has 3.6.
# This command prints the image of Ubuntu 26.04, which has it, for a region:
#   aws ssm get-parameters --region eu-central-1 --output text --query 'Parameters[0].Value' \
#     --names /aws/service/canonical/ubuntu/server/26.04/stable/current/amd64/hvm/ebs-gp3/ami-id
cluster_name: paxoscope
# Anyone who can connect to Ray can run code on it. The launcher creates ~/.ray/auth_token if it is
# missing, and copies it to every machine. This needs Ray 2.61 or newer.
auth_mode: token

provider:
  type: aws
  region: eu-central-1
  availability_zone: eu-central-1a # One zone: traffic between zones is slower, and is billed.
  cache_stopped_nodes: false
  # The head keeps a copy of the key. Ray creates this one for the cluster, as ~/.ssh/NAME.pem.
  key_pair: {key_name: paxoscope-eu-central-1}

auth:
  ssh_user: ubuntu

# Four machines need 32 vCPUs of the region's quota "Running On-Demand Standard (A, C, D, H, I, M, R,
# T, Z) instances". A new account may have fewer. This command prints yours:
#   aws service-quotas get-service-quota --region eu-central-1 --service-code ec2 --quota-code L-1216C47A
max_workers: 3 # For more hosts, raise it here and below.
idle_timeout_minutes: 10

available_node_types:
  head:
    node_config:
      # 8 vCPUs, and a burstable link: up to 12.5 Gbit/s while its credits last, then 3.125 Gbit/s.
      # So the peaks of `leader_link` can drop during a sweep. c6a.8xlarge sustains 12.5 Gbit/s, but
      # four of them need a quota of 128 vCPUs.
      InstanceType: &type c6a.2xlarge
      ImageId: &image ami-PUT-YOURS-HERE # See above.
      BlockDeviceMappings: &disk [{DeviceName: /dev/sda1, Ebs: {VolumeSize: 30, VolumeType: gp3}}]
    resources: {}
    labels: {paxoscope: client_actor} # Runs the clients and no hosts.
  host:
    min_workers: 0
    max_workers: 3
    node_config:
      InstanceType: *type
      ImageId: *image
      BlockDeviceMappings: *disk
    resources: {}
    labels: {paxoscope: host} # Needs version 2 of the autoscaler, which `ray up` uses by default.
head_node_type: head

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
  - cloud-init status --wait > /dev/null || true # It may still be installing.
  - sudo apt-get -qq update && sudo apt-get -qq -o DPkg::Lock::Timeout=300 install -y python3-venv
  - python3.14 -m venv ~/paxoscope-env
  - ~/paxoscope-env/bin/pip install -q -c ~/paxoscope-source/constraints.txt -e ~/paxoscope-source boto3
  - bash ~/paxoscope-source/docs/cluster/prepare.sh # Appends a line to ~/.bashrc.

head_start_ray_commands:
  - . ~/paxoscope-source/docs/cluster/node.sh && ray stop
  - . ~/paxoscope-source/docs/cluster/node.sh && ray start --head --port=6379 $RAY_PORT_OPTIONS --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - . ~/paxoscope-source/docs/cluster/node.sh && ray stop
  - . ~/paxoscope-source/docs/cluster/node.sh && ray start --address=$RAY_HEAD_IP:6379 $RAY_PORT_OPTIONS
