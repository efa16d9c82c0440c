"""uv installs from where pip would, or pip installs. Nothing is installed or contacted here."""

import os
from pathlib import Path
from unittest.mock import patch

import pytest

from docs.start import install

pytestmark = pytest.mark.system

USER, SYSTEM = "https://user.invalid/simple", "https://system.invalid/simple"


def uv_environment(top: Path, config: str = "", **variables: str) -> dict[str, str] | None:
    """Return what uv gets if the user's pip.conf ends with `config`; None if pip installs."""
    for folder, text in {"etc": SYSTEM, "cluster-home": f"{USER}\n{config}"}.items():
        (top / folder / "pip").mkdir(parents=True)
        (top / folder / "pip/pip.conf").write_text(f"[global]\nindex-url = {text}\n")
    variables |= {"XDG_CONFIG_DIRS": f"{top}/etc", "XDG_CONFIG_HOME": f"{top}/cluster-home"}
    with (
        patch.dict(os.environ, variables, HOME=str(top), clear=True),
        patch.object(install.subprocess, "call", return_value=0) as call,
    ):
        assert install.main(".") == 0
    return call.call_args.kwargs["env"] if call.call_args.args[0][2] == "uv" else None


def test_an_empty_variable_and_the_system_file_do_not_override_the_user(tmp_path: Path) -> None:
    assert uv_environment(tmp_path, PIP_INDEX_URL="")["UV_DEFAULT_INDEX"] == USER


def test_uv_is_told_the_options_of_pip_with_their_precedence(tmp_path: Path) -> None:
    config = "find-links =\n /wheels\n /more\ntimeout = 60\nquiet = 2\nno-cache-dir = true\n"
    config += "[install]\nconstraint = mine.txt\n[download]\nno-binary = :all:"
    told = uv_environment(tmp_path, config, PIP_INDEX_URL=SYSTEM, PIP_EXTRA_INDEX_URL=USER)
    assert (told["UV_DEFAULT_INDEX"], told["UV_INDEX"]) == (SYSTEM, USER)
    assert told["UV_FIND_LINKS"] == "/wheels,/more"
    assert told["UV_CONSTRAINT"] == "constraints.txt mine.txt"


def test_uv_adds_no_index_of_its_own(tmp_path: Path) -> None:
    told = uv_environment(tmp_path, UV_INDEX=SYSTEM, UV_EXTRA_INDEX_URL=SYSTEM)
    assert SYSTEM not in told.values()
    assert told["UV_NO_CONFIG"]


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("config", ["only-binary = :all:", "no-index = true", "malformed"])
def test_pip_installs_if_an_option_cannot_be_passed_to_uv(tmp_path: Path, config: str) -> None:
    assert uv_environment(tmp_path, config) is None


def test_pip_installs_if_uv_fails(monkeypatch) -> None:
    commands = []

    def call(command: list[str], **_: object) -> int:
        commands.append(command)
        return int(command[2] == "uv")

    monkeypatch.setattr(install.subprocess, "call", call)
    assert install.main(".") == 0
    assert (commands[-1][2], commands[-1][-1]) == ("pip", ".")
