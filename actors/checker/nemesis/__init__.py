"""The nemesis draws the faults of a case of the checker, as its scenario describes them.

There are two kinds of faults:

- Independent faults happen at random times, which count from the start of the run.
- An attack is a sequence of faults from the package `attacks`. Each follows the one before it, and
  may wait for a state of the system. So attacks reach states that independent faults rarely do.

All faults are drawn before the system runs. Skipping some does not change the others. A change of
the draws of a scenario, or of their order, changes all its cases.
"""

from actors.checker.nemesis.generator import CATALOGUE, FaultGenerator

__all__ = ["CATALOGUE", "FaultGenerator"]
