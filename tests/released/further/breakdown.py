"""Uses what 165bd412 (0.7.0) added to the Python API, and prints the stored latency breakdown."""

import json
import sys
from pathlib import Path

import paxoscope

if __name__ == "__main__":
    results = paxoscope.load(sys.argv[1])
    assert results.figure("latency_breakdown").data and results.figure("request_cost").data
    assert {"p99_interval_share", "compaction_cycle_s", "clock_error_ms", "clients_apart"} <= set(results.runs)

    fewer = paxoscope.run(Path(sys.argv[1], "suite.toml"), clients=3, out="breakdown", parallel=1)
    assert set(fewer.runs["crash_model"]) == {"full"}
    assert fewer.with_baseline(results).table()["vs_first"].notna().sum() == 2

    phases = ["client", "to_host", "batching", "dissemination", "ordering", "execution", "to_client"]
    costs = ["bytes_per_request", "bytes_per_request_leader_host", "messages_per_request"]
    columns = ["protocol", "latency_ms_mean", *(f"phase_ms_{phase}" for phase in phases), *costs]
    points = results.points.sort_values("protocol")[columns]
    print("\n".join(json.dumps(row) for row in points.round(3).to_dict("records")))
