"""Uses what 659e57a1 (1.0.0) added to the Python API, and prints the stored comparison at equal load."""

import json
import sys
from pathlib import Path

import paxoscope

if __name__ == "__main__":
    results = paxoscope.load(sys.argv[1])
    assert results.is_complete and not paxoscope.compare(results, results).unfinished
    assert {"p99_interval_low_ms", "p99_interval_high_ms", "median_error_share"} <= set(results.runs)
    assert set(results.runs["hot_host_fraction"]) >= {0.5} and set(results.runs["execution_threads"]) == {2}

    on_ray = paxoscope.load(Path(sys.argv[1], "on-ray"))
    assert on_ray.figure("placement").data
    print(json.dumps(sorted(paxoscope.measurements(on_ray.folder, "placement")["actor"])))

    columns = ["protocol", "throughput_rps", "throughput_vs_protocol", "latency_at_arrival_rate_rps"]
    columns += ["latency_ms_p50", "latency_vs_protocol"]
    print("\n".join(json.dumps(row) for row in results.table()[columns].round(2).to_dict("records")))
