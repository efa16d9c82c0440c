"""The heads of tests and test beds request no metadata address of a cloud."""

import os
import site
from pathlib import Path
from unittest.mock import Mock

import pytest
import requests
from ray._common.usage import usage_lib
from ray._private.node import Node
from ray.scripts import scripts

from experiments.testbed import ray_start
from tests.support import ray_head


def test_only_the_api_server_gets_a_home_folder_that_stops_its_requests(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Ray's own function runs in place of the API server, with a mock for HTTP."""
    get = Mock(side_effect=requests.ConnectionError)
    seen = {}

    def start_api_server(node: Node) -> None:
        path = str(Path("~/ray_bootstrap_config.yaml").expanduser())
        seen["provider"] = usage_lib.get_cluster_config_to_report(path).cloud_provider
        seen["packages"] = os.environ["PYTHONUSERBASE"]

    def cli(arguments: list[str]) -> None:
        node = Mock(get_session_dir_path=lambda: str(tmp_path))
        Node.start_api_server(node)  # type: ignore[call-arg] # It is the function above.
        seen["home of jobs"] = os.environ["HOME"]

    home = tmp_path / "user"
    home.mkdir()
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setattr(requests, "get", get)
    monkeypatch.setattr(Node, "start_api_server", start_api_server)
    monkeypatch.setattr(scripts, "cli", cli)
    ray_start.main()
    get.assert_not_called()
    assert seen == {"provider": "local", "packages": site.getuserbase(), "home of jobs": str(home)}
    assert not any(home.iterdir())


@pytest.mark.ray(own_cluster=True)
def test_the_api_server_of_a_real_head_runs_in_that_home_folder(head: ray_head.Head) -> None:
    homes = {
        Path(process.environ()["HOME"])
        for process in head.process.children()
        if any(word.endswith("dashboard/dashboard.py") for word in process.cmdline())
    }
    assert [(home / "ray_bootstrap_config.yaml").is_file() for home in homes] == [True]
