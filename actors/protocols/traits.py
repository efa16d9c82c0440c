"""The properties of settings that other code acts on.

They stand in the annotation of a setting's field, beside its range and description. A module that
treats a kind of settings alike asks for those with a trait, so a new setting needs no entry there.
"""

from enum import Flag, auto
from functools import cache
from typing import NamedTuple, get_type_hints

from msgspec import Meta


class Trait(Flag):
    """A property of a setting."""

    NONE = 0
    CPU_COST = auto()
    """The setting is CPU time that a modelled host spends."""
    OVERHEAD = auto()
    """A real network or an external system adds it to messages (`actors.host_limits.overheads`)."""
    RANDOM = auto()
    """With another value than its default, results depend on the seed."""
    CAPACITY = auto()
    """The setting changes the computed capacity much, as all limits of hosts do."""
    TUNED = auto()
    """A search for the peak may choose it."""
    SHOWN = auto()
    """The value that a search chooses is shown, because it shapes the peak."""
    THROTTLE = auto()
    """The setting can keep the throughput below the peak."""
    TUNING = auto()
    """All runs of a design keep the value that the search for its peak has chosen."""
    OPEN_LOOP = auto()
    """The planner chooses it for a run at a given rate, whatever the peak's run has."""


class Needs(Flag):
    """What a run must have for a setting to affect it. `experiments.suite.scope` tests each."""

    NOTHING = 0
    RAY = auto()
    MODELLED_HOSTS = auto()
    LIMITED_HOSTS = auto()
    """A modelled link or CPU, which messages use."""
    MODELLED_CPU = auto()
    EXECUTION_ON_CORES = auto()
    """An execution time, and several modelled cores."""
    NODES = auto()
    """A protocol that runs as Paxoscope's nodes, or an external system that reads the setting."""
    REPLICATION = auto()
    BATCHES = auto()
    DISSEMINATION = auto()
    BACKLOG_LIMIT = auto()
    """Anything that waits for a backlog of execution."""
    PEERS = auto()
    JOURNAL = auto()
    GROUPS = auto()
    OWN_HOSTS = auto()
    """Clients that choose their host, rather than follow a leader or a key."""
    OPEN_LOOP = auto()
    RANDOM_KEYS = auto()
    """The kv service without a trace."""
    SKEW = auto()


class MistakenFor(NamedTuple):
    """The setting that a user probably meant, if this one has no effect."""

    key: str


class Label(NamedTuple):
    """The display name of a setting, for tables, figures and the form."""

    heading: str
    """Without a unit. `{Item}` is "Request" or "Record", depending on the service."""
    phrase: str = "{noun} {value}"
    """Names a value where there is no heading. `{s}` is the plural ending, `{item}` as above."""


class MethodsPhrase(NamedTuple):
    """How the methods paragraph states a setting. `{}` stands for its value."""

    template: str


class Declared(NamedTuple):
    """What the field of a setting declares."""

    traits: Trait
    label: Label
    description: str
    phrase: str
    """The template of `MethodsPhrase`, or empty."""
    needs: Needs
    mistaken_for: str
    """The key of `MistakenFor`, or empty."""


@cache
def declared(settings: type) -> dict[str, Declared]:
    """Return what each field of a class of settings declares, by its name and in order."""
    declarations = {}
    for key, annotation in get_type_hints(settings, include_extras=True).items():
        marks = {type(mark): mark for mark in annotation.__metadata__}
        phrase = marks.get(MethodsPhrase, MethodsPhrase("")).template
        meta, traits = marks[Meta], marks.get(Trait, Trait.NONE)
        needs, (meant,) = marks.get(Needs, Needs.NOTHING), marks.get(MistakenFor, [""])
        declarations[key] = Declared(traits, marks[Label], meta.description, phrase, needs, meant)
    return declarations


def settings_with(traits: Trait, settings: type) -> tuple[str, ...]:
    """Return the names of the fields of a class of settings that have any of these traits."""
    return tuple(key for key, setting in declared(settings).items() if setting.traits & traits)
