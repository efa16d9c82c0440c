"""The real Ray backend on a made-up machine, where each execution meets the next mishap."""

import pytest

from actors.cluster import ray_nodes
from experiments.errors import RunFailed
from experiments.runner.events import Incident
from experiments.runner.on_ray import machine_speed
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.fake_backend import WORKSTATION, use_fake_backends
from tests.support.fake_real_hosts import served


class ScriptedRay(RayBackend):
    """Takes one of `mishaps` per execution. "" is none, and `nodes` is the cluster's size."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *mishaps: str, behave=served) -> None:
        super().__init__()
        self.mishaps, self.behave, self.nodes = list(mishaps), behave, 1
        self._mishap = ""
        use_fake_backends(lambda _: self, lambda *_: 0.0)
        monkeypatch.setattr(self._nodes, "accident", lambda _: self._lost_node())
        monkeypatch.setattr(self._nodes, "with_layouts", lambda _, results: results)
        monkeypatch.setattr(ray_nodes, "is_ray_gone", lambda: self._mishap == "Ray dies")
        monkeypatch.setattr(machine_speed, "stall_s", lambda *_: 99 * (self._mishap == "stall"))
        lags_ms = {"late": {"replica-0": 1e5}}
        monkeypatch.setattr(machine_speed, "lateness_ms", lambda *_: lags_ms.get(self._mishap))
        monkeypatch.setattr(
            machine_speed, "has_missed_peak", lambda *_: self._mishap == "near peak"
        )

    def __enter__(self):
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def survey(self, _config):
        return [WORKSTATION]

    def measure_links(self, _config):
        return []

    def _lost_node(self) -> Incident | None:
        return Incident.LOST_NODE if self._mishap == "lost node" else None

    def _prepare(self, runs):
        return list(runs)

    def _restart_ray(self) -> None:
        self._mishap = ""

    def _run_together(self, configs):
        self._mishap = self.mishaps.pop(0) if self.mishaps else ""
        if self._mishap in ("lost node", "Ray dies", "crash"):
            raise RunFailed("replica-0 died")
        if self._mishap == "nodes join":
            self.nodes = 3
        results = {each: self.behave(each)._replace(nodes=self.nodes) for each in configs.values()}
        return [machine_speed.invalidate_if_late(*pair) for pair in results.items()]
