"""Tests of `HostResources`. At 8 Mbit/s, 1,000 bytes take a millisecond."""

import multiprocessing
import os
from functools import partial
from multiprocessing.synchronize import Barrier
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.host_limits.resource_budget import PACKET_BYTES, HostResources
from actors.protocols.config import HostLimits

ROUNDING_S = 1e-9


def budget(**limits: float) -> HostResources:
    made = HostLimits(**{"egress_mbit_s": 8.0, "ingress_mbit_s": 8.0, **limits})
    return HostResources(made)


def test_reservations_are_served_in_order() -> None:
    host = budget()
    assert host.reserve_send(0.0, 0.0, 1000) == pytest.approx(0.001)
    assert host.reserve_send(0.0, 0.0, 500) == pytest.approx(0.0015)
    assert host.reserve_send(1.0, 0.0, 500) == pytest.approx(1.0005)


def test_sending_uses_cpu_before_the_network() -> None:
    assert budget().reserve_send(0.0, 0.002, 1000) == pytest.approx(0.003)


def test_receiving_uses_cpu_only_after_arrival() -> None:
    """Until then the core can do other work."""
    host = budget()
    assert host.reserve_receive(0.0, 1000) == pytest.approx(0.001)
    assert host.reserve_cpu(0.0, 0.0005) == pytest.approx(0.0005)
    assert host.reserve_cpu(0.001, 0.002) == pytest.approx(0.003)


def test_both_directions_of_the_nic_are_independent_and_share_the_cpu() -> None:
    host = budget()
    host.reserve_send(0.0, 0.0, 1000)
    assert host.reserve_receive(0.0, 1000) == pytest.approx(0.001)
    assert host.reserve_send(0.0, 0.005, 0) == pytest.approx(0.005)
    assert host.reserve_cpu(host.reserve_receive(0.0, 0), 0.005) == pytest.approx(0.010)


def test_a_frame_on_an_idle_path_takes_one_transmission_time() -> None:
    """Bytes pass the sender's NIC and the receiver's at the same time."""
    sender, receiver = budget(), budget()
    left_at = sender.reserve_send(1.0, 0.0, 1000)
    arrived_at = receiver.reserve_receive(left_at - receiver.transmission_s(1000), 1000)
    assert arrived_at == pytest.approx(left_at) == pytest.approx(1.001)


def test_a_slower_ingress_determines_the_transmission_time() -> None:
    sender, receiver = budget(), budget(ingress_mbit_s=4.0)
    left_at = sender.reserve_send(0.0, 0.0, 1000)
    assert receiver.reserve_receive(left_at - receiver.transmission_s(1000), 1000) == pytest.approx(
        0.002
    )


def test_two_senders_share_a_busy_ingress() -> None:
    """Both frames arrive at once, so the second one takes another transmission time."""
    one, other, receiver = budget(), budget(), budget()
    arrivals = [
        receiver.reserve_receive(left_at - receiver.transmission_s(1000), 1000)
        for left_at in (one.reserve_send(0.0, 0.0, 1000), other.reserve_send(0.0, 0.0, 1000))
    ]
    assert arrivals == pytest.approx([0.001, 0.002])


def test_urgent_messages_wait_for_one_packet_and_cost_others_their_time() -> None:
    nic = budget()
    for reserve in (partial(nic.reserve_send, 0.0, 0.0), partial(nic.reserve_receive, 0.0)):
        assert reserve(1e6) == pytest.approx(1.0)
        assert reserve(100, is_urgent=True) == pytest.approx((PACKET_BYTES + 100) * 1e-6)
        assert reserve(100, is_urgent=True) == pytest.approx((PACKET_BYTES + 200) * 1e-6)
        assert reserve(1e6) == pytest.approx(2.0002)


def test_an_urgent_message_does_not_wait_for_an_idle_interface() -> None:
    nic = budget()
    assert nic.reserve_send(1.0, 0.0, 100, is_urgent=True) == pytest.approx(1.0001)


def test_unlimited_resources_take_no_time() -> None:
    host = budget(egress_mbit_s=0.0, ingress_mbit_s=0.0)
    assert host.reserve_send(3.0, 0.0, 10**9) == 3.0
    assert host.reserve_receive(3.0, 10**9) == 3.0
    assert host.reserve_cpu(3.0, 0.0) == 3.0


def test_work_goes_to_the_first_free_core() -> None:
    host = budget(modelled_cores=2)
    assert [host.reserve_cpu(0.0, cpu_s) for cpu_s in (3.0, 1.0, 1.0, 1.0)] == [3.0, 1.0, 2.0, 3.0]
    assert host.reserve_cpu(0.0, 1.0) == 4.0


def test_the_file_of_a_budget_reserves_its_disk_space(tmp_path: Path) -> None:
    """Otherwise a full disk would kill the process later, by a signal that names no reason."""
    path = tmp_path / "budget"
    HostResources(HostLimits(egress_mbit_s=8.0), path)
    assert path.stat().st_blocks > 0


def test_budgets_in_the_same_file_are_shared(tmp_path: Path) -> None:
    limits = HostLimits(egress_mbit_s=8.0)
    path = tmp_path / "budget"
    replica, coordinator = HostResources(limits, path), HostResources(limits, path)
    assert replica.reserve_send(0.0, 0.001, 1000) == pytest.approx(0.002)
    assert coordinator.reserve_send(0.0, 0.001, 1000) == pytest.approx(0.003)


@pytest.mark.system
@given(late_s=st.lists(st.floats(0, 0.001), min_size=1, max_size=200))
def test_a_late_reservation_loses_no_time(late_s: list[float]) -> None:
    """One frame is always reserved ahead. Each next one comes up to one transmission time late."""
    host = budget()
    host.reserve_send(0.0, 0.0, 1000)
    ends_at = host.reserve_send(0.0, 0.0, 1000)
    for each_s in late_s:
        ends_at = host.reserve_send(ends_at - 0.001 + each_s, 0.0, 1000)
    assert ends_at == pytest.approx((len(late_s) + 2) * 0.001, abs=ROUNDING_S)


@given(
    asked=st.lists(st.tuples(st.floats(0, 0.003), st.integers(0, 3000)), min_size=1, max_size=50),
    kind=st.sampled_from(["work", "put out", "take in"]),
)
def test_a_resource_keeps_its_rate_and_is_never_idle_while_work_waits(
    asked: list[tuple[float, int]], kind: str
) -> None:
    """Pieces of work end in order. Each starts as soon as possible and takes its own time."""
    host, now, ended_at = budget(), 0.0, 0.0
    for after_s, size in asked:
        now += after_s
        takes_s = size * 1e-6
        match kind:
            case "work":
                ends_at = host.reserve_cpu(now, takes_s)
            case "put out":
                ends_at = host.reserve_send(now, 0.0, size)
            case _:
                ends_at = host.reserve_receive(now, size)
        expected = max(now, ended_at) + takes_s
        assert ends_at == pytest.approx(expected if takes_s or kind != "work" else now)
        ended_at = max(ended_at, ends_at)


@given(
    asked=st.lists(st.tuples(st.floats(0, 2), st.floats(0.01, 3)), min_size=1, max_size=50),
    cores=st.integers(1, 4),
)
def test_work_never_overlaps_on_more_than_the_given_cores(
    asked: list[tuple[float, float]], cores: int
) -> None:
    host, now, pieces = budget(modelled_cores=cores), 0.0, []
    for after_s, cpu_s in asked:
        now += after_s
        ends_at = host.reserve_cpu(now, cpu_s)
        assert ends_at >= now + cpu_s - ROUNDING_S
        pieces.append((ends_at - cpu_s, ends_at))
    for begins_at, _ in pieces:
        at_once = sum(begin <= begins_at < end - ROUNDING_S for begin, end in pieces)
        assert at_once <= cores


# --- Several processes ---

LIMITS = HostLimits(cpu_us_per_message=1.0)
RESERVATIONS = 10_000
TIMEOUT_S = 120.0
"""Timeout of each step with other processes, in seconds."""

processes = multiprocessing.get_context("spawn")


def reserve(path: Path, barrier: Barrier, ends: multiprocessing.Queue[list[float]]) -> None:
    """Reserve one second of CPU `RESERVATIONS` times, as fast as possible."""
    budget = HostResources(LIMITS, path)
    barrier.wait(TIMEOUT_S)
    ends.put([budget.reserve_cpu(0.0, 1.0) for _ in range(RESERVATIONS)])


def exit_with_lock(path: Path) -> None:
    budget = HostResources(LIMITS, path)
    budget.reserve_cpu(0.0, 7.0)
    with budget._lock:
        os._exit(1)


@pytest.mark.system
def test_two_processes_share_one_budget(tmp_path: Path) -> None:
    """Each second of the core is reserved exactly once."""
    barrier, ends = processes.Barrier(2), processes.Queue()
    arguments = (tmp_path / "cells", barrier, ends)
    pair = [processes.Process(target=reserve, args=arguments) for _ in range(2)]
    for process in pair:
        process.start()
    reserved = [end for _ in pair for end in ends.get(timeout=TIMEOUT_S)]
    for process in pair:
        process.join(TIMEOUT_S)
    assert sorted(reserved) == [float(end) for end in range(1, 2 * RESERVATIONS + 1)]


@pytest.mark.system
def test_a_process_that_dies_releases_the_lock(tmp_path: Path) -> None:
    process = processes.Process(target=exit_with_lock, args=(tmp_path / "cells",))
    process.start()
    process.join(TIMEOUT_S)
    assert process.exitcode == 1
    assert HostResources(LIMITS, tmp_path / "cells").reserve_cpu(0.0, 1.0) == 8.0
