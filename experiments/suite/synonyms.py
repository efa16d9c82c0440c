"""Names that users try for settings, and that no similar spelling would lead to."""

from collections.abc import Collection, Mapping

from actors.notation.spelling import did_you_mean

SYNONYMS: Mapping[str, tuple[str, ...]] = {
    "overhead_bytes_per_reply": ("reply_bytes", "reply_size", "response_bytes", "response_size"),
    "egress_mbit_s": ("uplink_mbit_s",),
    "ingress_mbit_s": ("downlink_mbit_s",),
    "slow_hosts": ("fast_hosts", "host_speeds"),
}


def meant_setting(wrong: str, known: Collection[str]) -> str:
    """Return a hint at the known setting that a wrong name probably means, or ""."""
    meant = (key for key, names in SYNONYMS.items() if wrong.lower() in names)
    return did_you_mean(next(meant, wrong), known)
