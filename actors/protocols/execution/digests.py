"""Rolling digests of every executed byte, in order, by which replicas are compared.

Replicas trust each other, so digests detect bugs, not attacks. They are compared only within a run.
"""

import sys
import zlib
from collections import deque

from actors.protocols.request_batch import ByteStringArray

if sys.platform == "emscripten":  # Browsers lack xxhash.
    from hashlib import blake2b

    def _hash(content: bytes) -> bytes:
        return blake2b(content, digest_size=16).digest()

else:
    from xxhash import xxh3_128_digest as _hash

DIGEST_BYTES = 20
"""The size in a snapshot, which modelled links and disks charge for. The hash fills 16 of them."""
DIGESTS_KEPT = 8192
"""For how many of the latest batches a replica keeps the digests."""
DIGEST_STRIDE = 1024

_PADDING = bytes(DIGEST_BYTES - len(_hash(b"")))

Digest = tuple[bytes, int]
"""Rolling hash of the executed batches, and rolling CRC-32 of their replies."""


class ExecutionDigests:
    """The digests after the latest batches, and after every `DIGEST_STRIDE`th batch.

    The first `batches` batches have the digest `digest`.
    """

    def __init__(self, batches: int = 0, digest: Digest = (bytes(DIGEST_BYTES), 0)) -> None:
        self.last = digest
        """The digest of all batches."""
        self._batches = batches
        self._recent: deque[Digest] = deque([digest], maxlen=DIGESTS_KEPT)
        self._sparse: dict[int, Digest] = {batches: digest}

    def append(self, batch: bytes, replies: ByteStringArray) -> None:
        """Digest a batch and its replies at once, because the service may reuse their buffer."""
        of_batches, of_replies = self.last
        # Includes the size, because empty replies would not change the CRC.
        start = 31 * of_replies + replies.size
        of_replies = zlib.crc32(replies.buffer.tobytes(), start)  # A view takes longer.
        if replies.sizes is not None:
            of_replies = zlib.crc32(replies.sizes.data, of_replies)
        self.last = _hash(of_batches + _hash(batch)) + _PADDING, of_replies
        self._batches += 1
        self._recent.append(self.last)
        if self._batches % DIGEST_STRIDE == 0:
            self._sparse[self._batches] = self.last

    def by_batch_count(self) -> dict[int, Digest]:
        """Return the stored digests, by the number of batches that they cover."""
        first = self._batches - len(self._recent) + 1
        return self._sparse | dict(enumerate(self._recent, first))
