"""Actors write JSON logs, with the run and the address of the actor."""

import json
import subprocess
import sys

PROGRAM = """
import logging
from actors.cluster.actor_logs import configure_logs
from actors.protocols.types import NodeId

configure_logs("0123456789ab", NodeId("replica", 1))
for name in ("actors.runtime.node_runner", "ray", "somebody.else"):
    logging.getLogger(name).info("%d %s", 3, "frames")
"""


def test_every_line_names_the_actor_and_the_run() -> None:
    """Logging is configured once per process, so this test needs a process of its own."""
    ran = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, check=True)
    lines = [json.loads(line) for line in ran.stderr.splitlines()]
    assert len(lines) == 3
    for line in lines:
        assert (line["run_id"], line["actor"]) == ("0123456789ab", "replica-1")
        assert (line["levelname"], line["message"]) == ("INFO", "3 frames")
        assert line["timestamp_ns"] > 0
