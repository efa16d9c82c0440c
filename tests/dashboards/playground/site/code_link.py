"""Builds a link to the site that holds the code of an exercise, as `links.js` does."""

import zlib
from base64 import urlsafe_b64encode

from experiments.extras.teaching.play_requests import FILES

_PACKED = zlib.compress(FILES["small_quorum"].source.encode(), wbits=-zlib.MAX_WBITS)

TO_CODE = f"?check=1#small_quorum:{urlsafe_b64encode(_PACKED).decode().rstrip('=')}"
"""The check of the unsolved exercise `small_quorum`."""
