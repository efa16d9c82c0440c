import os

import psutil
import pytest

from actors.operating_system import allowed_cores, busy_and_idle_s
from experiments.testbed import cgroups
from experiments.testbed.awake import cores_kept_awake

TIMES = {"user": 5.0, "nice": 3.0, "idle": 2.0}


@pytest.mark.system
def test_the_busy_loops_count_as_idle_and_end_with_their_block(possible: None) -> None:
    if (root := cgroups.cgroup_root()) is None:
        pytest.skip("this machine has no cgroups")
    earlier = set(psutil.Process().children())
    with cores_kept_awake():
        loops = set(psutil.Process().children()) - earlier
        assert len(loops) == len(allowed_cores())
        assert busy_and_idle_s(TIMES) == (5, 5)
        group = root / f"paxoscope-awake-{os.getpid()}"
        assert {*map(int, (group / "cgroup.procs").read_text().split())} == {p.pid for p in loops}
    assert not group.exists()
    assert not any(loop.is_running() for loop in loops)
    assert busy_and_idle_s(TIMES) == (8, 2)
