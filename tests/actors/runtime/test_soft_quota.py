"""The soft quota in virtual time. Each actor has a CPU clock, and sleeping advances the time."""

import threading
from pathlib import Path

import pytest

from actors.operating_system import CoreWait
from actors.runtime.soft_quota import ARREARS_S, BURST_S, SLICE_S, SoftQuota, lift_quotas

CORES = 0.1


@pytest.fixture(autouse=True)
def without_real_waits_for_a_core(monkeypatch) -> None:
    monkeypatch.setattr(CoreWait, "total_s", lambda _: 0.0)


class Actor:
    def __init__(self, folder: Path, host: int = 0, dilation: float = 1.0, clock=None) -> None:
        self.clock = clock or [100.0]
        self.cpu_s = 0.0
        self.speed = 1.0
        self.service_cpu_s = 7.0  # From earlier runs of its process.
        self.while_asleep = lambda wakes_at: None
        self.quota = SoftQuota(
            CORES,
            folder,
            host,
            dilation,
            speed=lambda: self.speed,
            now=lambda: self.clock[0],
            cpu_s=lambda: self.cpu_s,
            service_cpu_s=lambda: self.service_cpu_s,
            sleep=self._sleep,
        )

    def work(self, cpu_s: float, steps: int = 1) -> float:
        """Return how long some steps take, with their payments."""
        began_at = self.clock[0]
        for _ in range(steps):
            self.cpu_s += cpu_s
            self.clock[0] += cpu_s
            self.quota.pay()
        return self.clock[0] - began_at

    def _sleep(self, wait_s: float) -> None:
        wakes_at = self.clock[0] + wait_s
        self.while_asleep(wakes_at)
        self.clock[0] = max(self.clock[0], wakes_at)


@pytest.mark.parametrize("step_s", [0.0001, 0.004, 0.05])
def test_a_busy_host_gets_its_quota_whatever_its_steps(tmp_path: Path, step_s: float) -> None:
    actor = Actor(tmp_path)
    elapsed_s = actor.work(step_s, steps=round(1 / step_s))
    assert elapsed_s == pytest.approx(1 / CORES, abs=BURST_S + SLICE_S)
    totals = actor.quota.totals()
    assert totals["quota_cpu_s"] == actor.quota.charged_s == pytest.approx(1, abs=CORES * SLICE_S)
    assert totals["throttled_s"] == pytest.approx(elapsed_s - 1)


def test_an_idle_host_runs_at_full_speed_but_saves_only_a_burst(tmp_path: Path) -> None:
    actor = Actor(tmp_path)
    assert actor.work(0.9 * CORES * BURST_S) == pytest.approx(0.9 * CORES * BURST_S)
    actor.clock[0] += 60
    assert actor.work(0.001, steps=100) == pytest.approx(1 - BURST_S, abs=SLICE_S)


def test_the_actors_of_one_host_share_a_quota_and_other_hosts_do_not(tmp_path: Path) -> None:
    replica = Actor(tmp_path)
    coordinator, other = Actor(tmp_path, clock=replica.clock), Actor(tmp_path, host=1)
    elapsed_s = sum(replica.work(0.005) + coordinator.work(0.005) for _ in range(100))
    assert elapsed_s == pytest.approx(1 / CORES - BURST_S)
    assert replica.quota.totals()["quota_cpu_s"] == pytest.approx(1)
    assert other.quota.totals()["quota_cpu_s"] == 0


def test_a_long_step_does_not_hold_up_the_other_actor_of_its_host(tmp_path: Path) -> None:
    coordinator = Actor(tmp_path)
    replica = Actor(tmp_path, clock=coordinator.clock)
    heartbeats_at = [101.0 + second for second in range(9)]
    waits_s = []

    def send_heartbeat(wakes_at: float) -> None:
        if heartbeats_at and heartbeats_at[0] < wakes_at:
            heartbeats_at.pop(0)
            waits_s.append(replica.work(1.01 * CORES * SLICE_S))

    coordinator.while_asleep = send_heartbeat
    assert coordinator.work(1.0) > 1 / CORES
    assert len(waits_s) == 9
    assert max(waits_s) < 3 * SLICE_S


def test_lifting_the_quota_cancels_a_debt_of_any_size(tmp_path: Path) -> None:
    (tmp_path / "run").mkdir()
    actor = Actor(tmp_path / "run")
    actor.while_asleep = lambda _: lift_quotas(tmp_path)
    assert actor.work(100.0) <= 100 + 1.01 * SLICE_S
    assert actor.work(1.0) == pytest.approx(1)


@pytest.mark.parametrize(("dilation", "speed"), [(4, 1), (1, 0.25)])
def test_dilation_and_a_slowdown_scale_the_quota(tmp_path: Path, dilation, speed) -> None:
    actor = Actor(tmp_path, dilation=dilation)
    actor.quota.set_speed(speed)
    assert actor.work(0.001, steps=1000) == pytest.approx(4 / CORES, abs=BURST_S + SLICE_S)


@pytest.mark.parametrize("speed", [0.5, 1.0, 2.0])
def test_the_same_work_takes_equally_long_on_a_core_of_any_speed(tmp_path: Path, speed) -> None:
    actor = Actor(tmp_path)
    actor.speed = speed
    assert actor.work(0.005 / speed, steps=200) == pytest.approx(1 / CORES - BURST_S)
    totals = actor.quota.totals()
    assert (totals["quota_cpu_s"], totals["quota_used_s"]) == pytest.approx((1, 1 / speed))


@pytest.mark.parametrize(
    ("work_s", "core_wait_s", "idle_s", "period_s", "lost_s"),
    [
        pytest.param(0.05, 0.3, 0.0, 0.5, 0.0, id="a long step has time to wait"),
        pytest.param(0.05, 0.95, 0.0, 1.0, 0.5, id="a busy host is starved"),
        pytest.param(0.003, 0.097, 0.4, 0.5, 0.0, id="an idle host makes up for its wait"),
        pytest.param(0.003, 0.0, 0.997, 1.0, 0.0, id="unused quota is not lost"),
    ],
)
def test_quota_is_lost_only_if_a_busy_host_has_no_core_for_too_long(
    tmp_path: Path, monkeypatch, *, work_s, core_wait_s, idle_s, period_s, lost_s
) -> None:
    """A step of 0.05 s takes 0.5 s at the quota."""
    waited_s = [0.0]
    monkeypatch.setattr(CoreWait, "total_s", lambda _: waited_s[0])
    actor = Actor(tmp_path)
    for _ in range(100):
        actor.clock[0] += idle_s + core_wait_s
        waited_s[0] += core_wait_s
        actor.work(work_s)
    assert (actor.clock[0] - 100) / 100 == pytest.approx(period_s, abs=0.01)
    assert actor.quota.totals()["quota_lost_s"] / 100 == pytest.approx(lost_s, abs=0.01)


def test_the_event_loop_pays_for_the_threads_of_its_service(tmp_path: Path) -> None:
    actor = Actor(tmp_path)
    actor.service_cpu_s += 0.09
    assert actor.work(0.01) == pytest.approx(0.1 / CORES - BURST_S, abs=SLICE_S)
    assert actor.quota.charged_s == pytest.approx(0.1)


def test_a_thread_that_never_rests_blocks_the_event_loop_for_a_bounded_time(tmp_path: Path) -> None:
    actor = Actor(tmp_path)

    def keep_working(wakes_at: float) -> None:
        actor.service_cpu_s += wakes_at - actor.clock[0]

    actor.while_asleep = keep_working
    actor.work(0.02, steps=5)
    assert actor.work(0.0) == pytest.approx(ARREARS_S)


def test_another_thread_pays_for_all_of_its_own_time(tmp_path: Path) -> None:
    cpu_s = threading.local()
    cpu_s.value = 5.0
    quota = SoftQuota(
        CORES,
        tmp_path,
        0,
        speed=lambda: 1.0,
        cpu_s=lambda: cpu_s.value,
        service_cpu_s=lambda: 0.0,  # After another test, the real clock may count the writer too.
        sleep=lambda _: None,
    )

    def write() -> None:
        cpu_s.value = 0.25
        quota.pay()

    writer = threading.Thread(target=write)
    writer.start()
    writer.join()
    quota.pay()
    assert quota.charged_s == pytest.approx(0.25)
