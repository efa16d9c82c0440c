"""The usual time of the work probe."""

import itertools

import pytest

from actors.runtime import work_probe


@pytest.mark.parametrize("slow_of_ten", [2, 5, 8])
def test_a_core_with_two_speeds_counts_with_its_slow_one(slow_of_ten, monkeypatch) -> None:
    monkeypatch.setattr(work_probe, "_PAUSE_S", 0)
    times_ms = itertools.cycle([0.12] * slow_of_ten + [0.06] * (10 - slow_of_ten))
    assert work_probe.usual_probe_ms(times_ms.__next__) == pytest.approx(0.12)


def test_a_few_interrupted_probes_do_not_change_the_usual_time(monkeypatch) -> None:
    monkeypatch.setattr(work_probe, "_PAUSE_S", 0)
    times_ms = itertools.cycle([5.0] + [0.06] * 19)
    assert work_probe.usual_probe_ms(times_ms.__next__) == pytest.approx(0.06)
