"""Describes the hardware of a measurement, for the terminal, the report and the dashboard."""

from collections.abc import Mapping

import pandas as pd

from actors.notation.formatting import counted, listed
from experiments.reproduction.real_hosts.hardware import Hardware, Setup
from experiments.reproduction.real_hosts.place import place_of_hardware
from experiments.schema.validity import is_valid
from experiments.storage.placements import are_hosts_apart


def describe_hosts(hardware: Hardware, hosts_run: int = 0) -> str:
    """Describe the hosts briefly, such as "up to 7 hosts on 12 machines".

    `hosts_run` is the largest run's host count. A test bed fits more hosts in link-bound runs.
    """
    hosts = f"up to {hardware.hosts_max} hosts"
    if hosts_run > hardware.hosts_max:
        hosts += f" ({hosts_run} with large requests)"
    return f"{hosts} {place_of_hardware(hardware)}"


def describe_hardware(hardware: Hardware, runs_by_suite: Mapping[str, pd.DataFrame]) -> list[str]:
    """Return what a reader must know about the hosts of a measurement, a sentence for each fact."""
    # A kernel release looks like 6.6.87.2-microsoft-standard-WSL2.
    systems = {system.lower() for runs in runs_by_suite.values() for system in runs["os"]}
    is_on_wsl = hardware.machines == 1 and any("microsoft" in system for system in systems)
    cores = counted(hardware.cores, "virtual core" if is_on_wsl else "physical core")
    hosts_run = max((runs["replicas"].max() for runs in runs_by_suite.values()), default=0)
    client_actors = counted(hardware.client_actors(hardware.hosts_max), "process", "processes")
    may_have_slept = any((runs["cores_kept_awake"] == 0).any() for runs in runs_by_suite.values())
    return [
        f"Measured with {describe_hosts(hardware, hosts_run)}, with {cores} in total "
        f"({listed(hardware.cpu_models)}).",
        _describe_cpu(hardware, is_on_wsl=is_on_wsl, may_have_slept=may_have_slept),
        *_describe_placement(hardware, runs_by_suite),
        _describe_links(hardware),
        "Clients in one process share one connection per host, and peak runs use "
        f"{client_actors}. In the peak runs and load curves with small requests, each request is "
        "sent in its own frame.",
    ]


def _describe_cpu(hardware: Hardware, *, is_on_wsl: bool, may_have_slept: bool) -> str:
    if is_on_wsl and not hardware.has_quota:
        return "Each host runs on a WSL2 virtual core, which Windows may move or share."
    if not hardware.has_quota:
        return "Each host is pinned to a core that no other host or client uses."
    sentence = "Hosts share cores, and the kernel enforces each host's CPU quota."
    if hardware.setup is Setup.SOFT_QUOTA:
        sentence = "Hosts share cores, and each sleeps whenever it has used up its CPU quota."
    if hardware.has_test_bed:
        sentence += " The runs with large requests, a low load or a crash have no quota."
    elif hardware.setup is Setup.SOFT_QUOTA:
        sentence += " The runs with a low load have no quota."
    if hardware.keeps_cores_awake and not may_have_slept:
        sentence += " Lowest-priority busy loops keep the cores awake."
    return sentence


def _describe_links(hardware: Hardware) -> str:
    if hardware.has_test_bed:
        return (
            f"Links are limited to {hardware.link_mbit_s:,g} Mbit/s in runs with large requests "
            "or a crash, and are otherwise unlimited."
        )
    if hardware.setup is Setup.SOFT_QUOTA:
        return "Messages cross the loopback interface, so links are unlimited."
    if not hardware.hosts_apart_max:
        return "Hosts share nodes with clients or with each other, so they have no dedicated links."
    speed = "no speed" if hardware.link_mbit_s is None else f"{hardware.link_mbit_s:,g} Mbit/s"
    return f"The nodes' links report {speed}."


def _describe_placement(hardware: Hardware, runs_by_suite: Mapping[str, pd.DataFrame]) -> list[str]:
    """Describe where the runs' hosts were placed. A cluster may have changed since its survey."""
    if hardware.setup is not Setup.CLUSTER or not hardware.hosts_apart_max:
        return []
    valid = {name: runs[is_valid(runs)] for name, runs in runs_by_suite.items()}
    sharing = []
    for name, runs in valid.items():
        shared = runs[~are_hosts_apart(runs) | (runs["clients_apart"] == 0)]
        if len(shared):
            hosts = listed(map(str, sorted(set(shared["replicas"]))))
            sharing.append(f"{counted(len(shared), 'run')} of {name} ({hosts} hosts)")
    if sharing:
        return [f"Hosts shared nodes with clients or with each other in {listed(sharing)}."]
    if not any(map(len, valid.values())):
        return []
    if any(runs["clients_apart"].hasnans for runs in valid.values()):  # From earlier releases.
        return ["No two hosts shared a node."]
    return ["Each host had a dedicated node in every run."]
