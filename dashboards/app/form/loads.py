"""The choices of the form's field "Load", and the fields that each choice shows and uses."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from experiments.suite import AUTO

LOAD = "load"
PEAK = "peak"
CLIENTS = "clients"
RATE = "arrival_rate_rps"
P99_LIMIT = "p99_limit_ms"

KEYS = (CLIENTS, RATE, PEAK)
"""The fields that set the load, and so imply a choice."""

DEPENDENT_KEYS = (*KEYS, P99_LIMIT)
"""The fields that depend on the choice."""


class LoadChoice(NamedTuple):
    """A way to load the hosts."""

    label: str
    explanation: str
    keys: Collection[str]
    """The fields among `DEPENDENT_KEYS` that it shows and uses."""
    is_automatic: bool = False
    """Whether its suite has `load = "auto"`."""
    is_common: bool = True
    """Whether every form offers it. Otherwise only a suite or a link that needs it does."""


CHOICES: Mapping[str, LoadChoice] = {
    AUTO: LoadChoice(
        "Automatic",
        "Finds each protocol's peak throughput, then compares latency at equal request rates.",
        (P99_LIMIT,),
        is_automatic=True,
    ),
    "clients": LoadChoice(
        "Client counts",
        "Closed loop: each client waits for a reply, so a faster protocol gets more load.",
        (CLIENTS, PEAK),
    ),
    "rates": LoadChoice(
        "Request rates",
        "Open loop: every protocol gets the same load, from an automatically sized client pool.",
        (RATE,),
    ),
    "auto-rates": LoadChoice(
        "Peaks and request rates",
        "Finds each protocol's peak throughput, then compares latency at your request rates.",
        (RATE, P99_LIMIT),
        is_automatic=True,
        is_common=False,
    ),
    "pool": LoadChoice(
        "Request rates and client pool",
        "Open loop: the clients are a pool, which limits the requests in flight.",
        KEYS,
        is_common=False,
    ),
}
"""The choices by their entry. The order matters to `choice_for`."""


def choice_for(keys: Collection[str], *, is_automatic: bool) -> str:
    """Return the first choice that shows all the load fields among `keys`."""
    # Automatic load chooses the clients, and always searches for the peak.
    needed = {RATE}.intersection(keys) if is_automatic else set(KEYS).intersection(keys)
    return next(
        name
        for name, choice in CHOICES.items()
        if choice.is_automatic == is_automatic and needed.issubset(choice.keys)
    )


def unused_keys(entry: object) -> set[str]:
    """Return the fields that an entry of "Load" hides. An invalid entry hides them all."""
    choice = CHOICES.get(str(entry))
    return set(DEPENDENT_KEYS).difference(choice.keys if choice else ())
