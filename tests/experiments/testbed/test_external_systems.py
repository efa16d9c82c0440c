"""The real etcd on a test bed, as a job: real limits, cuts, and the verdict."""

import shutil
import sys
from pathlib import Path

import pytest

from experiments.storage import store
from experiments.testbed.testbed import Testbed
from tests.experiments.testbed import LIMITS
from tests.support.command import Command
from tests.support.external_systems import needs_etcd
from tests.support.safety import assert_safe

pytestmark = [pytest.mark.testbed, pytest.mark.ray, needs_etcd]

CUTS = """
repeats = 1
[base]
protocol = "etcd"
service = "kv"
kv_writes = "put"
kv_keys = 5
reads_from = "any_replica"
clients = 9
placement = "strict_spread"
heartbeat_interval_ms = 50
suspect_timeout_ms = 500
client_timeout_ms = 500
warmup_s = 0.2
[cases]
linearizable = { faults = "0.2 cut host leader; +2.5 heal", duration_s = 3.5 }
stale = { faults = "0.1 cut host follower", duration_s = 1, protocol_options = "serializable=true" }
"""


@pytest.mark.long
@pytest.mark.alone
@pytest.mark.skipif(not shutil.which("nft"), reason="nftables is not installed")
@pytest.mark.provokes_violation
def test_etcd_passes_under_cuts_unless_its_reads_are_serializable(
    bed: Testbed, tmp_path: Path
) -> None:
    suite, out = tmp_path / "cuts.toml", tmp_path / "out"
    suite.write_text(CUTS)
    command = Command(
        *("submit", str(suite), "--follow", "--dependencies=cluster"),
        *(f"--remote-dir={bed.folder}", f"--out={out}"),
        program=bed.command([sys.executable, "-m", "experiments"]),
        environment=bed.environment(),
    )
    try:
        ended = command.ended()
    finally:
        command.kill()
    runs = store.read_runs(out).set_index("case")
    passed, caught = runs.loc["linearizable"], runs.loc["stale"]
    assert_safe(passed["safety"])
    assert passed["outcome"] == "ok"
    assert passed["linearizability_checked"] == 1
    assert passed["leaderless_s"] > 0  # The cut has deposed the leader.
    assert passed["link_mbit_s"] == LIMITS.rate_mbit_s
    assert passed["network_mbit_s_out_leader_host"] > 0
    assert caught["safety"].startswith("not linearizable")
    assert 2 <= caught["safety"].count(", client ") <= 4
    assert "sent a read of key" in " ".join(ended.out.split())
    assert ended.code == 1
    assert not [*bed.folder.glob("host-*/paxoscope-host-*")]
