"""Both sides of a new connection prove that they know the secret of the run.

    dialler                                            listener
    hello: version, role, number, nonce          ->
                                                 <-    answer: nonce, proof
    proof                                        ->

Neither side sends the secret. A proof is an HMAC of the side that sends it, the listener and its
endpoint, the hello, and the listener's nonce. So a copied proof is useless for another connection.
The listener sends its proof first: a process that took over the port of a peer receives none.

Each side is a generator. It yields the frames to send, gets the other side's frames, and returns
the address of its peer and a last frame to send, which may be empty.

Errors never contain data of the other side, because they are logged.
"""

import hmac
import secrets
from collections.abc import Container, Generator
from typing import Annotated, Literal

import msgspec
from msgspec import Meta
from msgspec.msgpack import Decoder, encode

from actors.protocols.types import NodeId, RemoteProtocolError, Role

VERSION = 3
"""Version of the wire: frames, handshake and messages."""

HELLO_BYTES_MAX = 1024
"""The maximum size of each frame of the handshake."""

NONCE_BYTES = 32

Side = Generator[bytes, bytes | memoryview, tuple[NodeId, bytes]]
"""One side of a handshake, as described above."""

_Nonce = Annotated[bytes, Meta(min_length=NONCE_BYTES, max_length=NONCE_BYTES)]

_HELLO_DECODER = Decoder(tuple[int, Role, int, _Nonce])
"""Version of the dialler, its role and number, and a nonce."""
_ANSWER_DECODER = Decoder(tuple[_Nonce, bytes])
"""A nonce, which is the challenge to the dialler, and the proof of the listener."""


def dial(me: NodeId, peer: NodeId, listener: str, secret: bytes) -> Side:
    """Yield the frames of the side that connects. Raise RemoteProtocolError for a wrong proof.

    `listener` names `peer` and its endpoint, as both sides put it into their proofs.
    """
    hello = encode((VERSION, me.role, me.number, secrets.token_bytes(NONCE_BYTES)))
    nonce, proof = _decode(_ANSWER_DECODER, (yield hello))
    _check_proof(proof, _proof("listener", listener, hello, nonce, secret))
    return peer, _proof("dialler", listener, hello, nonce, secret)


def accept(listener: str, secret: bytes, peers: Container[NodeId]) -> Side:
    """Yield the frames of the side that listens. Raise RemoteProtocolError for a wrong proof.

    `listener` names this side and its endpoint. The other side must be one of `peers`.
    """
    hello = bytes((yield b""))  # The listener sends nothing first.
    version, role, number, _ = _decode(_HELLO_DECODER, hello)
    if version != VERSION:
        raise RemoteProtocolError(f"wire version {version}, expected {VERSION}")
    peer = NodeId(role, number)
    if peer not in peers:
        raise RemoteProtocolError("unknown address")
    nonce = secrets.token_bytes(NONCE_BYTES)
    proof = yield encode((nonce, _proof("listener", listener, hello, nonce, secret)))
    _check_proof(proof, _proof("dialler", listener, hello, nonce, secret))
    return peer, b""


def _proof(
    side: Literal["listener", "dialler"], listener: str, hello: bytes, nonce: bytes, secret: bytes
) -> bytes:
    return hmac.digest(secret, encode((side, listener, hello, nonce)), "sha256")


def _check_proof(proof: bytes | memoryview, expected: bytes) -> None:
    if not hmac.compare_digest(proof, expected):
        raise RemoteProtocolError("wrong proof")


def _decode[Content](decoder: Decoder[Content], body: bytes | memoryview) -> Content:
    try:
        return decoder.decode(body)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        raise RemoteProtocolError("malformed handshake") from None
