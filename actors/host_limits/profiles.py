"""Profiles: named sets of host limits, as settings that a suite may also set one by one."""

from collections.abc import Mapping

NONE = "none"

TCP_HEADER_BYTES = 66.0
"""The headers of a packet: 14 bytes of Ethernet, 20 of IPv4, and 32 of TCP with timestamps."""

PROFILES: Mapping[str, Mapping[str, float]] = {
    NONE: {},
    "ethernet-10mbit": {"egress_mbit_s": 10.0, "ingress_mbit_s": 10.0, "network_delay_ms": 0.1},
    "ethernet-100mbit": {"egress_mbit_s": 100.0, "ingress_mbit_s": 100.0, "network_delay_ms": 0.1},
    **{
        f"tcp-{name}": {
            "egress_mbit_s": mbit_s,
            "ingress_mbit_s": mbit_s,
            "network_delay_ms": 0.1,
            "packet_header_bytes": TCP_HEADER_BYTES,
        }
        for name, mbit_s in (("10mbit", 10.0), ("100mbit", 100.0), ("1gbit", 1000.0))
    },
    # The cluster of the S-Paxos paper (SRDS 2012).
    # One number is fitted: the CPU of a client request, so that JPaxos peaks at 70,000 requests/s
    # with 3 replicas. All others are assumptions:
    # docs/start/reproduce.md#what-is-fitted-and-what-is-assumed.
    "srds12": {
        "egress_mbit_s": 1000.0,
        "ingress_mbit_s": 1000.0,
        "network_delay_ms": 0.1,
        "cpu_us_per_client_request": 12.7,
        "cpu_us_per_executed_request": 1.4,
        "cpu_us_per_message": 5.0,
        "cpu_ns_per_byte": 1.0,
    },
    # The authors' JPaxos with Java 17 and requests of 20 bytes, as `paxoscope calibrate` has fitted
    # it to our measurements: docs/internals/validation.md#the-share-of-execution.
    # Message costs are included.
    "java17": {
        "egress_mbit_s": 1000.0,
        "ingress_mbit_s": 1000.0,
        "network_delay_ms": 0.1,
        "packet_header_bytes": TCP_HEADER_BYTES,
        "overhead_bytes_per_client_request": 133.0,
        "overhead_bytes_per_reply": 91.0,
        "overhead_bytes_per_replicated_request": 8.3,
        "ack_bytes_per_replicated_request": 2.3,
        "cpu_us_per_client_request": 44.5,
        "cpu_us_per_executed_request": 7.4,
    },
}

DISKS: Mapping[str, Mapping[str, float]] = {
    NONE: {},
    # Round numbers for two classes of disks, not measurements.
    "ssd": {"disk_sync_ms": 0.5, "disk_mb_s": 500.0},
    "cloud-volume": {"disk_sync_ms": 2.0, "disk_mb_s": 125.0},
}
"""The limits of a disk by name, for the setting `disk`."""
