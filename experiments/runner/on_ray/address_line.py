"""Prints the addresses over which the actors on a cluster will communicate.

An actor listens at the address of its Ray node. If a machine has several interfaces, Ray may have
chosen a different network from the one that the user wants to measure.
"""

from collections.abc import Sequence

from actors.notation.formatting import listed
from experiments.terminal import Terminal


class AddressLine:
    """Prints the line before the first run of a command, and again if the addresses change."""

    def __init__(self, console: Terminal) -> None:
        self._console = console
        self._printed: set[str] = set()

    def print(self, of_hosts: Sequence[str], of_clients: Sequence[str]) -> None:
        """Print the addresses of the candidate nodes for hosts and for client actors."""
        if not of_hosts or not of_clients:  # The run fails, and says which nodes it lacks.
            return
        if of_hosts == of_clients:
            line = f"Hosts and clients will talk over {listed(of_hosts)}."
        else:
            line = f"Hosts will talk over {listed(of_hosts)}; clients over {listed(of_clients)}."
        if line not in self._printed:
            self._printed.add(line)
            self._console.print_progress(line)
