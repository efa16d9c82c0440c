"""The example files for Ray's cluster launcher are valid and complete."""

import json
import runpy
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import ray
import yaml
from packaging.version import Version
from ray.autoscaler._private.command_runner import SSHCommandRunner
from ray.autoscaler._private.local.config import get_state_path
from ray.autoscaler._private.util import hash_runtime_conf, prepare_config, validate_config

import paxoscope
from experiments.storage.source_files import tracked_files
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite
from tests.docs.pages import read
from tests.support.checkout import clone_with_secrets, files_with_secret
from tests.support.cloud import assert_scales_from_zero
from tests.support.command_parser import parse
from tests.support.results.single_run import row_of, tables

ROOT = Path(__file__).parents[2]
FILES = sorted(ROOT.glob("docs/cluster/*.yaml"))
VCPUS = {"c6a.2xlarge": 8, "c6a.8xlarge": 32}


def _config(path: Path) -> dict[str, Any]:
    config: dict[str, Any] = yaml.safe_load(path.read_text())
    return config


def test_there_is_a_file_for_aws_and_one_for_local_machines() -> None:
    assert {_config(path)["provider"]["type"] for path in FILES} == {"aws", "local"}


@pytest.mark.skipif(Version(ray.__version__) < Version("2.61"), reason="the files need Ray 2.61")
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_ray_accepts_the_file(path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path))
    validate_config(prepare_config(_config(path)))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_every_node_gets_the_token_and_pinned_packages(path: Path) -> None:
    config = _config(path)
    assert config["file_mounts"]["~/paxoscope-source"] == "."
    assert config["auth_mode"] == "token"
    assert "~/.ray/auth_token" not in config["file_mounts"], "Ray would not create the token"
    assert "-c ~/paxoscope-source/constraints.txt" in " ".join(config["setup_commands"])


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_the_head_is_not_counted_as_a_worker(path: Path) -> None:
    """Version 2 of the autoscaler does that if workers have the node type of the head."""
    config = prepare_config(_config(path))
    of_head = config["available_node_types"][config["head_node_type"]]
    is_version_1 = "RAY_enable_autoscaler_v2=0 " in config["head_start_ray_commands"][-1]
    assert is_version_1 or of_head.get("min_workers", 0) == 0


def test_the_head_forgets_the_workers_of_an_earlier_cluster() -> None:
    config = _config(ROOT / "docs/cluster/on-premises.yaml")
    state = Path(get_state_path(config["cluster_name"])).name
    assert f"rm -f /tmp/ray/{state}" in config["head_start_ray_commands"]


@pytest.mark.parametrize(
    ("option", "name"),
    [
        ("--quick", "reproduction-quick"),
        ("--full", "reproduction"),
        ("measured", "reproduction-measured-quick"),
    ],
)
def test_the_script_reproduces_into_the_folder_that_it_names(
    option: str,
    name: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """It also passes on the exit code of a failed run."""
    folder = tmp_path / "results" / name

    def reproduce(command: list[str]) -> int:
        parameters = parse(command[command.index("reproduce") :])
        assert (Path(parameters["out"]), parameters["quick"]) == (folder, option != "--full")
        folder.mkdir(parents=True)
        (folder / "report.html").touch()
        return 1

    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(subprocess, "call", reproduce)
    monkeypatch.setattr(sys, "argv", ["reproduce.py", option])
    with pytest.raises(SystemExit, match="1"):
        runpy.run_path(str(ROOT / "docs/cluster/reproduce.py"))
    assert f"cluster-results/{name}/report.html" in capsys.readouterr().out


@pytest.fixture
def measured(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[Path, str]:
    """Return the suite of each folder that a script runs. Each gets one run."""
    suites = {}

    def run(suite: str, out: Path) -> paxoscope.Results:
        suites[out] = suite
        with ResultsWriter(out, Suite(name=suite)) as results:
            results.save_run(row_of("a", suite=suite), tables())
        return paxoscope.load(out)

    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(paxoscope, "run", run)
    monkeypatch.setattr(paxoscope.Results, "report", lambda _: "report.html")
    return suites


def _measure(monkeypatch: pytest.MonkeyPatch, *arguments: str) -> None:
    monkeypatch.setattr(sys, "argv", ["real_hosts.py", *arguments])
    with pytest.raises(SystemExit, match="0"):
        runpy.run_path(str(ROOT / "docs/cluster/real_hosts.py"), run_name="__main__")


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_the_measuring_script_ends_with_its_commands_and_both_answers(
    path: Path,
    measured: dict[Path, str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    (tmp_path / "ray_bootstrap_config.yaml").write_text(json.dumps(_config(path)))
    (tmp_path / "results/leader-2").mkdir(parents=True)
    _measure(monkeypatch)
    out, file = tmp_path / "results/leader", path.relative_to(ROOT)
    assert measured == {out / suite: suite for suite in ("leader_cpu", "leader_link")}
    lines = capsys.readouterr().out.splitlines()
    assert f"  ray rsync-down {file} {out} cluster-results/" in lines
    assert f"  ray submit {file} docs/cluster/real_hosts.py -- --out {out}-3" in lines
    answers = {suite: paxoscope.load(folder).findings for folder, suite in measured.items()}
    assert lines[-2:] == [f"{suite}: {answer.sentence}" for suite, answer in answers.items()]


def test_the_measuring_script_only_resumes_a_folder_with_one_suite(
    measured: dict[Path, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "results/second"
    with ResultsWriter(folder, Suite(name="real_hosts")):
        pass
    _measure(monkeypatch, "--out", str(folder))
    assert measured == {folder: "real_hosts"}


def test_the_file_for_local_machines_has_one_for_the_clients() -> None:
    assert len(_config(ROOT / "docs/cluster/on-premises.yaml")["provider"]["worker_ips"]) == 3


def test_the_cluster_on_aws_fits_into_a_quota_of_32_vcpus() -> None:
    types = _config(ROOT / "docs/cluster/aws.yaml")["available_node_types"].values()
    vcpus = [
        each.get("max_workers", 1) * VCPUS[each["node_config"]["InstanceType"]] for each in types
    ]
    assert sum(vcpus) <= 32


def test_each_cluster_has_a_key_of_its_own() -> None:
    """Ray leaves a copy of the key on the head."""
    aws, on_premises = map(_config, FILES)
    assert "ssh_private_key" not in aws["auth"]
    assert aws["provider"]["key_pair"]["key_name"].startswith("paxoscope")
    key = on_premises["auth"]["ssh_private_key"]
    assert Path(key).name == "paxoscope"
    assert f"-f {key}\n" in read("guides/cluster.md")


def test_the_hosts_on_aws_scale_from_zero(monkeypatch: pytest.MonkeyPatch) -> None:
    config = _config(ROOT / "docs/cluster/aws.yaml")
    for node_type in config["available_node_types"].values():  # `ray up` asks AWS for the vCPUs.
        node_type["resources"] = {"CPU": VCPUS[node_type["node_config"]["InstanceType"]]}
    assert "autoscaler_v2=0" not in str(config)
    assert_scales_from_zero(config, monkeypatch)


def test_aws_nodes_do_not_use_the_default_image_of_ray() -> None:
    """The Python of that image is too old."""
    (config,) = [each for each in map(_config, FILES) if each["provider"]["type"] == "aws"]
    types = config["available_node_types"].values()
    assert all(each["node_config"]["ImageId"].startswith("ami-") for each in types)


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_every_node_is_prepared_and_starts_ray_in_its_environment(path: Path) -> None:
    config = _config(path)
    assert config["setup_commands"][-1].endswith("docs/cluster/prepare.sh")
    for role in ("head", "worker"):
        start = config[f"{role}_start_ray_commands"][-1]
        assert start.startswith(". ~/paxoscope-source/docs/cluster/node.sh && ")
        assert "$RAY_PORT_OPTIONS" in start


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_the_launcher_fails_in_a_folder_that_is_no_checkout(
    path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nothing would exclude that folder's files. Ray hashes all mounts before it copies one."""
    monkeypatch.chdir(tmp_path)
    with pytest.raises(FileNotFoundError, match="ray-up-exclude"):
        hash_runtime_conf(_config(path)["file_mounts"], None, [])


def _transfer(path: Path, source: Path, target: Path) -> set[Path]:
    """Copy a folder as Ray does with a cluster file, and return the files that arrive."""
    filters = SSHCommandRunner._create_rsync_filter_args(None, _config(path))
    subprocess.run(["rsync", "-a", *filters, f"{source}/", f"{target}/"], check=True)
    return {each.relative_to(target) for each in target.rglob("*") if each.is_file()}


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("rsync"), reason="needs rsync")
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_nodes_get_every_file_of_the_packages_and_no_secret(path: Path, tmp_path: Path) -> None:
    """If a new data file is missing, add it to `rsync_exclude` in both cluster files."""
    clone = clone_with_secrets(tmp_path / "clone")
    for_pip = map(Path, ("pyproject.toml", "constraints.txt", "README.md", "LICENSE"))
    assert _transfer(path, clone, tmp_path / "node") == {*tracked_files(clone), *for_pip}
    assert files_with_secret(tmp_path / "node") == []


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("rsync"), reason="needs rsync")
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_results_are_fetched_whole(path: Path, tmp_path: Path) -> None:
    files = {Path("demo/.hidden"), Path("build/runs.parquet"), Path("experiments/a/report.html")}
    for file in files:
        (tmp_path / "head" / file).parent.mkdir(parents=True)
        (tmp_path / "head" / file).touch()
    assert _transfer(path, tmp_path / "head", tmp_path / "here") == files
