"""Latency against request rate: one `Curve` per design, and its readings."""
