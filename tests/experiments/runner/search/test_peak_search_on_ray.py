"""`--peak` finds the peak of modelled hosts with real actors, too."""

from pathlib import Path

import pytest

from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.suite_plan import pending_runs, resolved
from experiments.schema.bottleneck import Cause
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import parse
from tests.support.fixed_runs import run_all

pytestmark = pytest.mark.ray


@pytest.mark.long
def test_the_peak_is_what_a_modelled_disk_can_write(live: RayBackend, tmp_path: Path) -> None:
    """Each host writes each request once: 0.4 MB/s are enough for almost 400 requests/s."""
    base = {"protocol": "jpaxos", "crash_model": "full", "disk_mb_s": 0.4, "request_bytes": 1000}
    # Beside other tests, a host wakes up late after each write. Slow time makes that negligible.
    base |= {"warmup_s": 0.3, "duration_s": 1.0, "dilation": 10}
    suite = parse({"name": "disk", "peak": True, "loads_below_peak": 0, "base": base})
    with ResultsWriter(tmp_path, suite) as results:
        while runs := pending_runs(suite, results):
            run_all(resolved(suite, results), runs, backend=live, results=results)
            assert set(store.read_runs(tmp_path)["outcome"]) == {"ok"}
    (peak,) = store.read_runs(tmp_path).to_dict("records")
    assert (peak["peak_role"], peak["limited_by"]) == ("at", Cause.DISK)
    assert peak["throughput_rps"] == pytest.approx(0.4e6 / 1008, rel=0.1)
