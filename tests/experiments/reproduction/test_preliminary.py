"""A measurement prints its speedups while it runs."""

import pytest

from experiments.reproduction import measure
from tests.experiments.reproduction.real_hosts.made_up import cluster
from tests.support.fake_reproduction import Stage
from tests.support.mentions import numbers


@pytest.mark.system
def test_each_host_count_gets_one_speedup_as_soon_as_it_has_a_pair(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(measure, "find_hardware", lambda *_, **__: cluster(1, 9))
    result = stage.run("measured", "--quick", "--figure=real_peaks")
    assert result.exit_code == 0, result.output
    protocols: dict[int, set[str]] = {}
    completing = {}
    for count, config in enumerate(stage.ran, 1):
        protocols.setdefault(config.replicas, set()).add(config.protocol)
        if len(protocols[config.replicas]) == 2:
            completing.setdefault(config.replicas, count)
    lines = result.stdout.splitlines()
    printed = {
        numbers(line)[0]: numbers(lines[index - 1])[0]  # The line above counts the runs.
        for index, line in enumerate(lines)
        if line.startswith("Preliminary")
    }
    assert printed == completing
    assert result.stdout.count("Preliminary") == len(completing) > 1
