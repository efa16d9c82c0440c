"""Settings of a link-bound run with a slow follower."""

from tests.properties.drawn import PATIENT

LINKS = {"egress_mbit_s": 32.2, "ingress_mbit_s": 32.2, "network_delay_ms": 0.1}
LOAD = {"request_bytes": 4000, "clients": 48, "window": 4, "dissemination_window": 2}
LOAD |= {"batch_bytes_max": 16_500, "dissemination_batch_bytes_max": 16_500}
RUN = LINKS | LOAD | PATIENT | {"warmup_s": 1.5, "duration_s": 2, "execution_backlog_max": 16}
SLOW = {"slow_hosts": "follower link 25%"}
WAIT = {"lagging_replicas": "wait"}
