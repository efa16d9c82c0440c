"""What a scenario declares, and the decorator that declares it."""

import random
from collections.abc import Callable, Iterator
from math import inf
from typing import Any, NamedTuple

from actors.checker.faults import Fault
from actors.checker.settings import Settings, any_network
from actors.protocols.registry import Protocol
from actors.simulation.network import Network

_Method = Callable[[Any], Iterator[Fault]]


class Scenario(NamedTuple):
    """A kind of faults, and the systems that suffer them."""

    faults: _Method
    """The method of the nemesis that draws the faults."""
    settings: Settings
    """The settings that override the usual ones. Of a tuple, one value is drawn."""
    network: Callable[[random.Random], Network] = any_network
    applies_to: Callable[[Protocol], bool] = lambda _: True
    """Returns whether a protocol runs this extra scenario by default."""
    is_encoded: bool = False
    """Whether every case encodes its messages, and checks that they fit into a frame."""
    varies_snapshots: bool = False
    """Whether the service writes one state as different bytes, as a pickled set does."""
    awaits_leader: bool = False
    """Whether a leader must be elected within a few timeouts after the faults."""
    keeps_up_periods: int = 0
    """For how many periods in a row every replica must keep up after the faults (`redundancy`).

    If the faults have paused the clients, it must catch up before they resume.
    """
    keeps_up_within_s: float = inf
    """A deadline for that under load, if it is shorter than the usual one for a recovery."""
    inspects_snapshots: bool = False
    """Whether a replica's journal is also inspected after each snapshot that it installs."""
    outlasts_limits: bool = False
    """Whether the faults last until a node without limits would hold too much."""

    @property
    def description(self) -> str:
        """The first line of the method's docstring, which is shown to users."""
        return (self.faults.__doc__ or "").partition("\n")[0]


class Catalogue(dict[str, Scenario]):
    """Scenarios by name, in the order of their declaration."""

    def add(self, **keywords: Any) -> Callable[[_Method], _Method]:
        """Return a decorator that adds a method as the scenario of the same name.

        Each keyword is a field of `Scenario`, or else a setting.
        """
        fields = {key: value for key, value in keywords.items() if key in Scenario._fields}
        settings = {key: value for key, value in keywords.items() if key not in fields}

        def decorate(method: _Method) -> _Method:
            self[method.__name__.replace("_", "-")] = Scenario(method, settings, **fields)
            return method

        return decorate
