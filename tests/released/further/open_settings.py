"""Uses what 8d1394e7 (2.0.0) added, and prints a stored sweep whose suite states no load."""

import json
import sys

import paxoscope

if __name__ == "__main__":
    runs = paxoscope.runs(sys.argv[1])
    assert runs["in_last_suite"].all() and (runs["disturbance"] == 0).all()

    columns = ["protocol", "throughput_rps", "limited_by", "latency_ms_p50", "latency_ms_p99"]
    for row in paxoscope.load(sys.argv[1]).table()[columns].round(1).to_dict("records"):
        print(json.dumps(row))
