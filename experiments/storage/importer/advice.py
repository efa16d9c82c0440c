"""Gives the answers that earlier releases of `paxoscope advise` stored today's meaning."""

from typing import Any

import msgspec

from experiments.schema.bottleneck import Place

_SINGLE_REGION = "Peaks assume a single region. Across regions, they need larger windows."


def advice_today(content: bytes) -> bytes:
    """Return the JSON of a stored answer as this release would write it. Raise ValueError.

    JSON of any other shape is returned as it is, so that the typed decoder names its fault.
    """
    advice = msgspec.json.decode(content)
    match advice:
        case {"question": dict(question), "designs": [dict(baseline), *_] as designs}:
            baseline["needs_building"] = False  # It was left out, and the default is True.
            for design in designs:
                _rename_follower(design)
            # Designs had no tuning while their peaks were computed without the regions.
            if question.get("regions") and not baseline.get("tuning"):
                _add_note(advice, _SINGLE_REGION)
            return msgspec.json.encode(advice)
    return content


def _rename_follower(design: Any) -> None:
    """Rename the place "the follower" of release 0.3.0."""
    match design:
        case {"computed_limit": str(limit)}:
            design["computed_limit"] = limit.replace("the follower", Place.FOLLOWER.value)


def _add_note(advice: dict[str, Any], note: str) -> None:
    notes = advice.setdefault("notes", [])
    if isinstance(notes, list) and note not in notes:
        notes.insert(0, note)
