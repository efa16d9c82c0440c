"""uv installs from where pip would, or pip installs."""

import os
from pathlib import Path
from unittest.mock import patch

import pytest

from docs.start import install

LISTING = """\
:env:.index-url='https://second.example/simple'
global.index-url='https://first.example/simple'
global.find-links='\\n/wheels\\n/more'
install.constraint='mine.txt'
download.no-binary=':all:'
global.timeout='60'
"""


def test_uv_is_told_the_settings_of_pip_with_their_precedence() -> None:
    variables = install.for_uv(install.pip_settings(LISTING))
    assert variables["UV_DEFAULT_INDEX"] == "https://second.example/simple"
    assert variables["UV_FIND_LINKS"] == "/wheels,/more"
    assert variables["UV_CONSTRAINT"] == "constraints.txt mine.txt"


def test_a_setting_that_uv_is_not_told_leaves_the_work_to_pip() -> None:
    assert install.for_uv(install.pip_settings(f"{LISTING}global.no-index='true'")) is None


@pytest.mark.system
def test_pip_installs_if_uv_fails(monkeypatch) -> None:
    commands = []

    def call(command: list[str], **_: object) -> int:
        commands.append(command)
        return int(command[2] == "uv")

    monkeypatch.setattr(install.subprocess, "call", call)
    assert install.main(".") == 0
    assert (commands[-1][2], commands[-1][-1]) == ("pip", ".")


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("source", ["file", "variable"])
def test_a_quiet_pip_still_passes_its_index_to_uv(tmp_path: Path, source: str) -> None:
    config = "[install]\nindex-url = https://private.example\n"
    environment = {"XDG_CONFIG_HOME": str(tmp_path), "XDG_CONFIG_DIRS": str(tmp_path)}
    if source == "file":
        config += "[global]\nquiet = 2\n"
    else:
        environment["PIP_QUIET"] = "1"
    (tmp_path / "pip").mkdir()
    (tmp_path / "pip/pip.conf").write_text(config)
    told = {}
    with (
        patch.dict(os.environ, environment, clear=True),
        patch.object(install, "_install_with_uv", lambda _, variables: told.update(variables)),
        patch.object(install, "_pip_install"),
    ):
        install.main(".")
    assert told["UV_DEFAULT_INDEX"] == "https://private.example"
