"""Says where the runs of a reproduction took place."""

from pathlib import Path

from experiments.reproduction.real_hosts.hardware import Hardware, Setup
from experiments.reproduction.real_hosts.stored import hardware_of
from experiments.storage.reproduction_files import known_options

MODELLED_PLACES = {"simulation": "simulated", "ray": "on Ray, with modelled hosts"}
"""Where modelled hosts run, by their `backend`."""


def place_of_reproduction(folder: Path) -> str:
    """Return a place such as "simulated". Raises ResultsError."""
    if hardware := hardware_of(folder):
        return place_of_hardware(hardware)
    backend = str(known_options(folder).get("backend"))
    return MODELLED_PLACES.get(backend, MODELLED_PLACES["simulation"])


def place_of_hardware(hardware: Hardware) -> str:
    """Return the place of real hosts, such as "on 12 machines", with their quota."""
    place = "emulated on one machine"
    if hardware.machines > 1:
        place = f"on {hardware.machines} machines"
    if hardware.setup is Setup.SOFT_QUOTA:
        return f"on Ray, on one machine, {hardware.host_cores:g}-core soft quota per host"
    if hardware.has_quota:
        return f"{place}, {hardware.host_cores:g} cores per host"
    return place
