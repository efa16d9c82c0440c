"""The example protocol of docs/guides/extend.md#add-a-protocol works with every command."""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pandas as pd
import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

from actors.checker.scenarios import Case, run_case
from actors.plugins.extensions import importing_users_code
from actors.protocols.registry import PROTOCOLS
from experiments.cli.app import app
from experiments.errors import InputError
from experiments.extras.checking import message_counts
from experiments.extras.checking.case_options import check_protocols
from experiments.extras.teaching.playground import play, read_script
from experiments.runner.simulated.local_pool import map_unordered
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig
from tests.docs.pages import ROOT
from tests.support.own_protocols import example
from tests.support.safety import assert_safe

if TYPE_CHECKING:
    from experiments.runner.on_ray.ray_backend import RayBackend

NAME = "primary_backup"


@pytest.fixture
def _own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Work in a folder that contains only the example."""
    (tmp_path / f"{NAME}.py").write_text(example())
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(PROTOCOLS, "_imported", {})
    yield
    sys.modules.pop(NAME, None)


@pytest.mark.system
@pytest.mark.usefixtures("_own_folder")
def test_a_protocol_in_the_current_folder_works_with_list_and_check() -> None:
    Path("broken.py").write_text("PROTOCOL = int('[/b]')")
    listed = CliRunner().invoke(app, ["list"]).output
    assert f"{NAME}.py" in listed
    assert "broken.py" in listed
    assert "'[/b]'" in CliRunner().invoke(app, ["check", "--protocol", "broken"]).stderr
    options = f"--protocol {NAME} --seeds 1 --replicas 3 --faults none".split()
    assert "no failure" in CliRunner().invoke(app, ["check", *options]).output


@pytest.mark.long
@pytest.mark.usefixtures("_own_folder")
def test_the_example_needs_six_messages_and_replicates_until_one_is_lost() -> None:
    check_protocols([NAME])
    assert message_counts.count(NAME, "all", 3).network_messages == 6
    assert run_case(Case(1, NAME, 5, "none")).problems == []
    assert run_case(Case(1, NAME, 5, "network")).problems != []
    short = {"warmup_s": 0.1, "duration_s": 0.2}
    run = simulate(RunConfig(protocol=NAME, clients=10, network_delay_ms=1, **short))
    assert (run.outcome, run.safety) == ("ok", "ok")


@pytest.mark.usefixtures("_own_folder")
def test_a_link_to_the_playground_does_not_import_code() -> None:
    with pytest.raises(InputError, match="start `paxoscope playground --protocol NAME`"):
        play(NAME, read_script({}))
    check_protocols([NAME])  # As this command does it.
    played = play(NAME, read_script({}))
    assert played["safety"] == "ok"
    lost = next(number for number, row in enumerate(played["messages"]) if row[2] == "Copy")
    broken = play(NAME, read_script({"lose": f"{NAME} {played['first'] + lost}"}))
    assert broken["safety"].startswith("3 requests ")  # One of each client.


@pytest.mark.parametrize(
    ("file", "source", "problem"),
    [
        ("own", example().replace("tag=90", "tag=3"), "Copy needs a unique tag of 90 or higher"),
        ("own", example().replace(", tag=91", ""), "Copied needs a unique tag of 90 or higher"),
        (
            "own",
            example().replace("messages=(", "quorums=lambda _: None, messages=("),
            "'NoneType' object has no attribute 'crashes_tolerated'",
        ),
        ("my-own", example(), "its file name may contain only letters, digits and _"),
    ],
)
@importing_users_code()
def test_a_mistake_in_a_protocol_is_reported_before_it_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, file: str, source: str, problem: str
) -> None:
    (tmp_path / f"{file}.py").write_text(source)
    monkeypatch.chdir(tmp_path)
    with pytest.raises(LookupError, match=problem):
        PROTOCOLS.find(file)
    sys.modules.pop(file, None)


@pytest.mark.ray
@pytest.mark.long
@pytest.mark.alone  # On busy cores, its actors can be late even with 80-fold time dilation.
def test_the_example_runs_on_ray_without_a_computed_capacity(
    tmp_path: Path, live: RayBackend
) -> None:
    """Here it is part of Paxoscope, because the nodes of a cluster lack the current folder."""
    import ray  # Takes seconds.

    for package in ("actors", "experiments", "dashboards", "paxoscope"):
        shutil.copytree(ROOT / package, tmp_path / package)
    (tmp_path / f"actors/protocols/{NAME}.py").write_text(example())
    settings = (f"protocol={NAME}", "clients=10", "duration_s=0.5", "case=100 Mbit/s hosts")
    options = [word for each in settings for word in ("--set", each)]
    options += [
        "--set",
        "backend=ray",
        "--no-report",
        "--address",
        ray.get_runtime_context().gcs_address,
    ]
    command = [sys.executable, "-m", "experiments", "run", "demo", "--out=results", *options]
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    done = subprocess.run(
        command, check=False, cwd=tmp_path, env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
    (row,) = pd.read_parquet(tmp_path / "results/runs.parquet").to_dict("records")
    assert_safe(row["safety"])
    assert (row["protocol"], row["outcome"]) == (NAME, "ok")
    assert row["throughput_rps"] > 0
    assert pd.isna(row["capacity_rps"])


@pytest.mark.ray
@pytest.mark.long
@pytest.mark.usefixtures("live")
def test_tasks_on_ray_import_the_extension_that_they_run() -> None:
    import ray

    from experiments.runner.on_ray.ray_pool import RayWorkerPool

    config = RunConfig(service="actors.services.null:SERVICE", warmup_s=0.1, duration_s=0.1)
    config = replace(config, backend="simulation", network_delay_ms=5)
    with RayWorkerPool(ray.get_runtime_context().gcs_address) as workers:
        *_, (_, run) = map_unordered(workers, simulate, [config])
    assert (run.outcome, run.safety) == ("ok", "ok")
