"""On a head node, the job API belongs to the cluster that `paxoscope run` would use."""

import os
from types import SimpleNamespace

import psutil
import pytest

from experiments.jobs import local_head
from experiments.runner.on_ray.ray_address import AUTO


def _dashboard(host: str, port: int, gcs: str, user: int = os.getuid()) -> SimpleNamespace:
    words = ["python", "/env/ray/dashboard/dashboard.py", f"--host={host}", f"--port={port}"]
    return SimpleNamespace(
        cmdline=lambda: [*words, f"--gcs-address={gcs}"], uids=lambda: SimpleNamespace(real=user)
    )


@pytest.mark.parametrize(
    ("cluster", "expected"),
    [
        (None, None),
        ("10.0.0.1:6379", "http://10.0.0.1:8265"),
        ("127.0.0.1:6380", "http://127.0.0.1:9000"),
        ("10.0.0.2:6379", None),
        ("10.0.0.1:6381", None),  # Another user's.
        (AUTO, None),  # Two heads match.
    ],
)
def test_the_dashboard_of_the_chosen_cluster_is_found(
    monkeypatch: pytest.MonkeyPatch, cluster: str | None, expected: str | None
) -> None:
    processes = [
        _dashboard("0.0.0.0", 8265, "10.0.0.1:6379"),  # noqa: S104 - Nothing listens on it.
        _dashboard("127.0.0.1", 9000, "10.0.0.1:6380"),
        _dashboard("127.0.0.1", 9001, "10.0.0.1:6381", user=os.getuid() + 1),
    ]
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    monkeypatch.setattr(psutil, "process_iter", lambda: processes)
    monkeypatch.setattr(local_head, "find_cluster", lambda _: cluster)
    assert local_head.find_job_address() == expected
