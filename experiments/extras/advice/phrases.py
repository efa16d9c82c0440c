"""Phrases shared by the tables and sentences of `paxoscope advise`.

They name no command-line option, because the dashboard shows them too.
"""

from collections.abc import Sequence

from actors.notation.formatting import counted, format_rounded, listed
from actors.protocols.registry import PROTOCOLS
from experiments.extras.advice import candidates
from experiments.extras.advice.design import Design
from experiments.extras.advice.need import Guarantee
from experiments.extras.advice.question import Question, format_link
from experiments.extras.advice.what_if import Quantity

EXPLANATIONS = {
    candidates.ONE_LEADER: "The leader serves all clients, and sends each request to all hosts.",
    candidates.READS_AT_LEADER: "The leader answers reads under a lease, without the log.",
    candidates.READS_AT_FOLLOWERS: "Every host answers its own clients' reads, after asking a "
    "quorum for the latest log position.",
    candidates.RELAYS: "The leader sends each request to a few followers, which pass it on.",
    candidates.SHARED_DISSEMINATION: "Every host serves clients and sends their requests to the "
    "others, so the leader only orders ids.",
    candidates.ROTATING_OWNERS: "There is no leader: every host serves clients, and the hosts take "
    "turns in one log.",
    candidates.GROUPS: "The keys are split over several logs, and each host leads one of them.",
    candidates.GROUPS_OF_THREE: "Each host leads a log for some keys, which only three hosts keep.",
}
"""How each design works, by its name."""


def explain(design: Design) -> str:
    """Return one sentence that says how a design works."""
    if design.name in EXPLANATIONS:
        return EXPLANATIONS[design.name]
    if protocol := design.settings.get("protocol"):
        return f"{PROTOCOLS.find(str(protocol)).description}."
    if design.moves_only_leader:
        region = design.host_regions[0]
        return (
            f"The leader is kept in {region} or, while that host is down, in the next best region."
        )
    if "reads_from" in design.settings:
        return f"All settings at once: {describe_change(design)}."
    return f"The leader has fewer followers to send to: {describe_change(design)}."


def describe_change(design: Design) -> str:
    """Return what the user has to do for a design, such as "move the leader to canada"."""
    if design.needs_building:
        leader = f", with the leader in {design.host_regions[0]}" if design.is_steered else ""
        return f"use {design.name}{leader}"
    steps = []
    if replicas := design.settings.get("replicas"):
        places = f" ({', '.join(design.host_regions)})" if design.host_regions else ""
        steps.append(f"keep only {replicas} replicas{places}")
        if design.is_steered:
            steps[-1] += f" with the leader in {design.host_regions[0]}"
    elif design.is_steered:
        verb = "move the leader to" if "regions" in design.settings else "keep the leader in"
        steps.append(f"{verb} {design.host_regions[0]}")
    if reads_from := design.settings.get("reads_from"):
        steps.append(f"serve reads at {'the leader' if reads_from == 'leader' else 'followers'}")
    return listed(steps)


def describe_load(question: Question) -> str:
    """Return the needed load, such as "20,000 requests/s"."""
    if not question.load_rps:
        return "a low load"
    return f"{question.load_rps:,.10g} {'request' if question.load_rps == 1 else 'requests'}/s"


def describe_hosts_down(count: int) -> str:
    """Return "1 host is down", or the like."""
    return f"{counted(count, 'host')} {'is' if count == 1 else 'are'} down"


def describe_quantity(quantity: Quantity, value: float) -> str:
    """Return a value of a quantity, to follow "with", such as "links of 1 Gbit/s"."""
    number = format_rounded(value)
    hosts = counted(round(value), "host") if value else "no host"
    phrases = {
        Quantity.LINK: f"links of {format_link(value)}",
        Quantity.REQUEST: f"requests of {value:,.0f} bytes",
        Quantity.CPU: f"{number} µs of CPU to serve a request",
        Quantity.EXECUTION: f"{number} µs to execute a request",
        Quantity.CORES: f"{counted(round(value), 'core')} per host",
        Quantity.DELAY: f"a one-way delay of {number} ms",
        Quantity.DISK: f"disks that are {number} times as fast",
        Quantity.HOSTS: f"{number} hosts",
        Quantity.HOSTS_DOWN: f"{hosts} that may be down",
        Quantity.CPU_IS_EXECUTION: f"about {number} µs or more of your CPU time spent on execution",
        Quantity.ALL_HARDWARE: f"{number} times the bandwidth, cores and disk speed",
    }
    return phrases[quantity]


def describe_single_thread(one_thread_rps: float) -> str:
    """Return the warning that a load needs a service that executes requests on several cores."""
    return (
        "Several cores help only if your service executes requests in parallel: one thread "
        f"executes {format_rounded(one_thread_rps)} requests/s. If it does, set execution_threads."
    )


def describe_missed(design: Design, missed: Sequence[Guarantee]) -> str:
    """Return the guarantees that a design lacks, to follow its name; "" if there are none."""
    crashes = counted(design.crashes_tolerated, "crash", "crashes")
    clauses = {
        Guarantee.TOTAL_ORDER: "keeps no total order",
        Guarantee.CRASHES: f"tolerates only {crashes}",
    }
    return " and ".join(clauses[guarantee] for guarantee in missed)


def capitalized(text: str) -> str:
    """Return a text with a capital first letter. Its other letters stay as they are."""
    return text[:1].upper() + text[1:]
