"""Helpers for tests of test beds: links, traffic, and checks that nothing is left."""

import json
import subprocess
from collections.abc import Iterable

import psutil

from experiments.testbed import cgroups
from experiments.testbed.network import Limits, Network
from experiments.testbed.testbed import Testbed

LIMITS = Limits(rate_mbit_s=100.0, cores=1.0)
"""The limits of a host by default."""

TIMEOUT_S = 120.0
"""Time after which a test that waits for something fails."""


def output(*command: str) -> str:
    """Return the output of a command."""
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def set_link(network: Network, host: str, state: str) -> None:
    """Cut the link of a host ("down"), or restore it ("up"), as the manual says."""
    output("ip", "-netns", f"{network.name}.switch", "link", "set", "dev", host, state)


def traffic_bytes(network: Network, host: str) -> tuple[int, int]:
    """Return the bytes that a host has sent and received, with all headers."""
    shown = output("ip", "-netns", f"{network.name}.{host}", "-json", "-stats", "link", "show")
    (counts,) = (link["stats64"] for link in json.loads(shown) if link["ifname"] == "eth0")
    return counts["tx"]["bytes"], counts["rx"]["bytes"]


def all_processes(network: Network) -> set[int]:
    """Return the ids of all processes on the hosts of a network."""
    return {process for host in network.hosts() for process in network.processes(host)}


def assert_no_network_is_left(network: Network, processes: Iterable[int] = ()) -> None:
    """Check that a network, and `processes` that ran on it, are gone."""
    assert f"{network.name}." not in output("ip", "netns", "list")
    assert not any((root / network.name).exists() for root in cgroups.trees())
    # Links disappear with their namespaces, unless they were left in the machine's own.
    assert not {"head", "host-0", "switch"} & set(output("ip", "-brief", "link").split())
    # Zombies have ended, and only wait until their exit code is read.
    there = psutil.process_iter(["pid", "status"])
    alive = {each.pid for each in there if each.info["status"] != psutil.STATUS_ZOMBIE}
    assert not set(processes) & alive


def assert_no_bed_is_left(bed: Testbed, processes: Iterable[int] = ()) -> None:
    """Check that a test bed is gone, with all processes whose command names its folder."""
    assert_no_network_is_left(bed.network, processes)
    assert not bed.folder.exists()
    commands = [process.info["cmdline"] or () for process in psutil.process_iter(["cmdline"])]
    assert not [each for each in commands if any(f"{bed.folder}/" in word for word in each)]
