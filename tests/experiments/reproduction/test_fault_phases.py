from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from experiments.errors import RunFailed
from experiments.reproduction import fault_phases
from tests.properties import drawn

RUN: Any = {
    "protocol": "raft",
    "case": "a",
    "warmup_s": 1.0,
    "duration_s": 15.0,
    "unavailability_s": 0.5,
}

# The throughput in each second of the load is the number of that second, times 10.
TIMELINE = pd.DataFrame({"time_s": np.arange(1, 161) / 10, "completed": np.arange(160) // 10})


def costs(**events_s: float) -> list[float]:
    events = pd.DataFrame({"event": list(events_s), "time_s": list(events_s.values())})
    return list(fault_phases.costs_of(RUN, TIMELINE, events).values())


def test_without_a_repair_the_phases_follow_each_other() -> None:
    assert costs(kill=3.02, view=4.0) == pytest.approx([15, 50, 100, 0.5])


def test_the_last_phase_begins_when_the_repair_has_taken_effect() -> None:
    assert costs(kill=3.0, restart=10.0) == pytest.approx([15, 50, 120, 0.5])


@pytest.mark.parametrize("events_s", [{"view": 3.0}, {"kill": 1.0}, {"kill": 3.0, "restart": 12.0}])
def test_a_run_without_all_phases_is_refused(events_s: dict[str, float]) -> None:
    with pytest.raises(RunFailed):
        costs(**events_s)


@pytest.mark.system
def test_the_costs_of_a_folder_are_printed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert fault_phases.main(tmp_path) == 2
    settings = {"network_delay_ms": 25, "clients": 1, "warmup_s": 0.5, "duration_s": 11}
    drawn.stored(tmp_path, settings | {"faults": "1 kill host 2"})
    assert fault_phases.main(tmp_path) == 0
    assert "after_rps = 10," in capsys.readouterr().out  # Four delays for each request.
