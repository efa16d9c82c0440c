"""What a real network and an external system add to our messages: headers and per-request costs.

Runs in real time, simulated runs and the computed capacity all take their costs from here.

An encoded batch has a header, and one row for each request, with that request's own header and
command.

A request is *replicated* each time that a message carries it from one host to another. Each
transfer costs the same bytes and the same CPU time, however many requests share the message. So
these costs can be set for an external system without knowing how it batches, and they apply to
every protocol.
"""

import math
from typing import NamedTuple

import msgspec

from actors.protocols.config import HostLimits
from actors.protocols.raft.entries import TERM_BYTES
from actors.protocols.request_batch import HEADER, HEADER_BYTES, REQUEST_HEADER_BYTES, VARIABLE_SIZE

SEGMENT_BYTES = 1448
"""The payload of a full TCP packet with timestamps, on Ethernet with an MTU of 1,500 bytes."""


class Cost(NamedTuple):
    """What a frame between two hosts costs each of them."""

    size: float
    """Bytes on the wire."""
    ack_bytes: float
    """Bytes of acknowledgements in the opposite direction. They load the link, but no message waits
    for their arrival.
    """
    cpu_s: float


def cost_between_hosts(limits: HostLimits, size: int, messages: int, requests: int) -> Cost:
    """Return the cost of a frame of `size` bytes, given its message and request counts."""
    payload = size + messages * limits.overhead_bytes_per_message
    payload += requests * limits.overhead_bytes_per_replicated_request
    on_wire = payload + math.ceil(payload / SEGMENT_BYTES) * limits.packet_header_bytes
    ack_bytes = requests * limits.ack_bytes_per_replicated_request
    cpu_us = messages * limits.cpu_us_per_message + requests * limits.cpu_us_per_replicated_request
    cpu_ns = (on_wire + ack_bytes) * limits.cpu_ns_per_byte
    return Cost(on_wire, ack_bytes, cpu_us * 1e-6 + cpu_ns * 1e-9)


def client_bytes(
    limits: HostLimits, size: float, requests: int, frame_requests_max: int, *, is_reply: bool
) -> float:
    """Return the wire bytes of `requests` requests or replies that total `size` bytes.

    The requests are assumed to travel in frames of `frame_requests_max`, each in whole packets, and
    each request pays its share of their headers. If frames have no limit (0), all packets are full.
    """
    if is_reply:
        payload = size + requests * limits.overhead_bytes_per_reply
    else:
        payload = size + requests * limits.overhead_bytes_per_client_request
    packets = payload / SEGMENT_BYTES
    if requests and frame_requests_max:
        frames = requests / frame_requests_max  # A fraction, if other requests fill up a frame.
        whole_packets_per_frame = math.ceil(packets / frames)
        packets = frames * whole_packets_per_frame
    return payload + packets * limits.packet_header_bytes


def carried_requests(value: object) -> int:
    """Return the number of requests in the batches that a message of any protocol contains.

    `value` is a message, a part of one, or what msgpack decodes without knowing its type.
    """
    if isinstance(value, bytes):
        # A value of Paxos is a bare batch. An entry of Raft begins with its term, and then has the
        # batch. The bytes do not say which they are, so try both.
        return _requests_of_batch(value, 0) or _requests_of_batch(value, TERM_BYTES)
    if isinstance(value, msgspec.Struct):
        value = msgspec.structs.astuple(value)
    elif not isinstance(value, (list, tuple)):
        return 0
    return sum([carried_requests(each) for each in value if type(each) is not int])


def _requests_of_batch(value: bytes, start: int) -> int:
    """Return the number of requests if a batch fills `value` from `start` on, or else 0.

    The bytes may be anything, so they count as a batch only if its header fits their length.
    """
    rows_bytes = len(value) - start - HEADER_BYTES
    if rows_bytes <= 0:
        return 0
    count, command_bytes = HEADER.unpack_from(value, start)
    if command_bytes == VARIABLE_SIZE:
        return int(count) if count * REQUEST_HEADER_BYTES < rows_bytes else 0
    return int(count) if count * (REQUEST_HEADER_BYTES + command_bytes) == rows_bytes else 0
