"""Names actors and placement groups for Ray's dashboard and `ray list`."""

import secrets


def ray_name(sweep: str, part: object) -> str:
    """Return a new name such as paxoscope/demo/replica-0/5f3a9c1e. `sweep` may be empty.

    Ray refuses a name that is in use. The random end separates jobs that share a namespace, the
    runs of a duet, and a restarted actor from its predecessor.
    """
    return "/".join(filter(None, ("paxoscope", sweep, str(part), secrets.token_hex(4))))
