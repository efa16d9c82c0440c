"""Runs a simulated system until its clients have enough replies."""

from actors.simulation.system import System


def run_until(system: System, completed: int, seconds: float) -> bool:
    """Run until `completed` requests are answered; return whether that took under `seconds`."""
    return system.world.run(seconds, lambda: system.completed >= completed)
