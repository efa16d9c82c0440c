"""Uses what cb668d37 (1.2.0) added to the Python API, and prints a stored curve at three operating points."""

import json
import sys

import paxoscope

if __name__ == "__main__":
    short = dict(backend="simulation", network_delay_ms=3, clients=3, warmup_s=0.1, duration_s=0.3)
    first = paxoscope.run(out="reused", protocol="jpaxos", **short)
    paxoscope.run(out="reused", protocol="spaxos", **short)
    assert set(first.runs["protocol"]) == {"jpaxos"} and first.report().name != "report.html"

    results = paxoscope.load(sys.argv[1])
    columns = ["protocol", "throughput_rps", "latency_ms_p50", "latency_ms_p99"]
    for point in ({"p99_limit_ms": 0}, {"p99_limit_ms": 100}, {"rate_rps": 70}):
        assert results.figure("latency", **point).data
        rows = results.table(**point)[columns].round(1).to_dict("records")
        print("\n".join(json.dumps(point | row) for row in rows))
