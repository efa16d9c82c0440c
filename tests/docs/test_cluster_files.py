"""The example files for Ray's cluster launcher are valid and complete."""

import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml
from ray.autoscaler._private.util import prepare_config, validate_config

ROOT = Path(__file__).parents[2]
FILES = sorted(ROOT.glob("docs/cluster/*.yaml"))


def _config(path: Path) -> dict[str, Any]:
    config: dict[str, Any] = yaml.safe_load(path.read_text())
    return config


def test_there_is_a_file_for_aws_and_one_for_local_machines() -> None:
    assert {_config(path)["provider"]["type"] for path in FILES} == {"aws", "local"}


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_ray_accepts_the_file(path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path))
    validate_config(prepare_config(_config(path)))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_every_node_gets_the_token_and_pinned_packages(path: Path) -> None:
    config = _config(path)
    assert config["file_mounts"]["~/paxoscope-source"] == "."
    assert "~/.ray/auth_token" in config["file_mounts"]
    assert "-c ~/paxoscope-source/constraints.txt" in " ".join(config["setup_commands"])
    for commands in ("head_start_ray_commands", "worker_start_ray_commands"):
        assert "RAY_AUTH_MODE=token" in config[commands][-1]


def test_aws_nodes_do_not_use_the_default_image_of_ray() -> None:
    """The Python of that image is too old."""
    (config,) = [each for each in map(_config, FILES) if each["provider"]["type"] == "aws"]
    types = config["available_node_types"].values()
    assert all(each["node_config"]["ImageId"].startswith("ami-") for each in types)


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_shells_on_a_node_find_the_code_and_the_token(path: Path, tmp_path: Path) -> None:
    """The lines must come first, because Ubuntu's .bashrc returns early in scripts."""
    (tmp_path / ".bashrc").write_text("return\n")
    command = next(each for each in _config(path)["setup_commands"] if ".bashrc" in each)
    shell = {"HOME": str(tmp_path), "PATH": os.environ["PATH"]}
    for _ in range(2):
        subprocess.run(["bash", "-c", command], env=shell, check=True)
    output = subprocess.run(
        ["bash", "-c", ". ~/.bashrc; echo $RAY_AUTH_MODE $PATH"],
        env=shell,
        check=True,
        capture_output=True,
        text=True,
    ).stdout
    assert output.startswith(f"token {tmp_path}/paxoscope-env/bin:")
    assert output.count("paxoscope-env") == 1


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_exclusions_apply_only_to_the_top_of_the_checkout(path: Path) -> None:
    """Without a leading slash, rsync matches a name at any depth."""
    assert all(pattern.startswith("/") for pattern in _config(path)["rsync_exclude"])


@pytest.mark.skipif(not shutil.which("rsync"), reason="needs rsync")
@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_nodes_get_the_package_of_results_but_no_results(path: Path, tmp_path: Path) -> None:
    for name in ("experiments/results/store.py", "results/demo/suite.toml", ".venv/a", ".git/a"):
        (file := tmp_path / "here" / name).parent.mkdir(parents=True)
        file.touch()
    excluded = [f"--exclude={pattern}" for pattern in _config(path)["rsync_exclude"]]
    subprocess.run(["rsync", "-a", *excluded, "./", "../there/"], cwd=tmp_path / "here", check=True)
    copied = [each for each in (tmp_path / "there").rglob("*") if each.is_file()]
    assert copied == [tmp_path / "there/experiments/results/store.py"]
