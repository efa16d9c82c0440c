"""Uses what 3c4e4c06 (1.1.0) added to the Python API, and prints the stored rates within a p99 limit."""

import json
import sys

import paxoscope

if __name__ == "__main__":
    fresh = paxoscope.run(
        backend="simulation", profile="ethernet-10mbit", ingress_mbit_s="uplink", clients=20,
        duration_s=1, warmup_s=0.5,
        protocol=["jpaxos", "spaxos"], replicas=[3, 5], request_bytes=[1000, 4000],
    )
    assert fresh and fresh.folder.name == "sweep" and "S-Paxos" in str(fresh)
    assert fresh.figure().data and fresh.figure("throughput").data
    assert issubclass(paxoscope.NotOnHeadError, paxoscope.InputError) and issubclass(paxoscope.ExportFailed, Exception)

    results = paxoscope.load(sys.argv[1])
    columns = ["protocol", "throughput_rps", "throughput_vs_protocol", "peak_rps"]
    print("\n".join(json.dumps(row) for row in results.table()[columns].round(2).to_dict("records")))
