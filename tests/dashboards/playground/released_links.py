"""Links that the pages of release 68e0449e made, with facts of the plays that they showed."""

import json
from pathlib import Path
from typing import Any

_LINKS = json.loads((Path(__file__).parents[2] / "released" / "links-68e0449e.json").read_text())

TO_LESSONS: dict[str, dict[str, Any]] = _LINKS["lessons"]
"""Each lesson as it was, and lessons with other settings, faults, and lost or delayed messages."""

TO_CODE: str = _LINKS["code"]
"""The check of the unsolved exercise `small_quorum`, whose code imports modules that have moved."""
