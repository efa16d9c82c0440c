"""What stored settings meant when they were written.

In revision 0, Raft's replicas took turns by default. With `elections=published` they also took
turns, but refused candidates with older logs. That rule no longer exists.
"""

REVISION = 1
"""Changes when equal settings describe another run. Stored runs and suites carry it."""

SUITE_DIGEST = "# digest of all lines above: "
"""Begins the last line of the suite in a result folder."""

RAFT_PROTOCOLS = ("raft", "pigraft", "sraft")
FORMER_PUBLISHED = "elections=refusing_in_turn"
_HELPED, _PUBLISHED = "elections=helped", "elections=published"


def unless_stated(suite_text: str) -> dict[str, int]:
    """Return the `revision` of a suite file that has none: 0 if it comes from a result folder."""
    return {"revision": 0} if SUITE_DIGEST in suite_text else {}


def with_defaults_of(revision: int, protocol: str, options: str) -> str:
    """Return `protocol_options` with those that had another default in a revision."""
    if revision or protocol not in RAFT_PROTOCOLS or "elections=" in options:
        return options
    return f"{_HELPED} {options}".strip()


def options_today(protocol: str, options: str, revision: int) -> str:
    """Return the `protocol_options` that describe today a run of a revision."""
    options = with_defaults_of(revision, protocol, options)
    is_former = not revision and protocol in RAFT_PROTOCOLS
    return options.replace(_PUBLISHED, FORMER_PUBLISHED) if is_former else options


def identifying_options(protocol: str, options: str) -> str:
    """Return the options in a run's identity. Elections in turn keep that of revision 0."""
    if protocol not in RAFT_PROTOCOLS:
        return options
    if _HELPED in options:
        return options.replace(_HELPED, "").strip()
    return f"{options} revision=1".strip()
