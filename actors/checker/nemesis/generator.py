"""Draws the faults of any scenario."""

import random

from actors.checker.nemesis.extra import EXTRA, ExtraScenarios
from actors.checker.nemesis.general import GENERAL
from actors.simulation.system import System

CATALOGUE = {**GENERAL, **EXTRA}
"""All scenarios by name."""


class FaultGenerator(ExtraScenarios):
    """The faults of one case, and what the checker may expect of the system despite them."""

    def __init__(self, system: System, scenario: str, rng: random.Random) -> None:
        super().__init__(system, rng)
        self.scenario = CATALOGUE[scenario]
        self.faults = list(self.scenario.faults(self))
