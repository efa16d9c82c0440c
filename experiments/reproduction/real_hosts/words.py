"""Describes the hardware of a measurement, for the terminal, the report and the dashboard."""

from actors.plugins.spelling import counted
from experiments.reproduction.place import place_of_hardware
from experiments.reproduction.real_hosts.hardware import Hardware, Setup
from experiments.results.word_lists import listed


def hosts_in_words(hardware: Hardware) -> str:
    """Return the hosts in a few words, such as "up to 7 hosts on 12 machines"."""
    return f"up to {hardware.hosts_max} hosts {place_of_hardware(hardware)}"


def hardware_in_words(hardware: Hardware) -> list[str]:
    """Return what a reader must know about the hosts of a measurement, a sentence for each fact."""
    cores = counted(hardware.cores, "physical core")
    client_actors = counted(hardware.client_actors(hardware.hosts_max), "process", "processes")
    return [
        f"Measured with {hosts_in_words(hardware)}, with {cores} in all "
        f"({listed(hardware.cpu_models)}).",
        _cpu_in_words(hardware),
        _links_in_words(hardware),
        "The clients of a process share one connection to each host, and those of the peaks run in "
        f"{client_actors}. For the peaks and the curves with small requests, each request has a "
        "frame of its own.",
    ]


def _cpu_in_words(hardware: Hardware) -> str:
    if not hardware.has_quota:
        return "Each host is pinned to a core, which it shares with no other host and no client."
    sentence = "The kernel gives each host its quota of CPU time, on cores that others use, too."
    if hardware.setup is Setup.TEST_BED:
        sentence += " The runs with large requests, a low load or a crash have no quota."
    if hardware.keeps_cores_awake:
        sentence += " Busy loops of the lowest priority keep the cores from sleeping."
    return sentence


def _links_in_words(hardware: Hardware) -> str:
    if hardware.setup is Setup.TEST_BED:
        return (
            f"Links have {hardware.link_mbit_s:,g} Mbit/s in the runs with large requests or a "
            "crash, and no limit in the others."
        )
    if not hardware.hosts_apart_max:
        return "Hosts share their nodes with clients or with each other, so they have no own links."
    speed = "no speed" if hardware.link_mbit_s is None else f"{hardware.link_mbit_s:,g} Mbit/s"
    sentence = f"The links of the nodes report {speed}."
    sharing = [hosts for hosts in hardware.host_counts if not hardware.are_apart(hosts)]
    if not sharing:
        return f"Each host has a node of its own. {sentence}"
    return (
        f"With large requests, each host has a node of its own. {sentence} With small ones, "
        f"{sharing[0]} or more hosts share nodes with clients or with each other."
    )
