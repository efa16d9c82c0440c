"""The browser that draws images is one that can start."""

from pathlib import Path

import pytest
from choreographer.browsers.chromium import Chromium

from dashboards.export.browser import find_browser
from experiments.errors import InputError

LACKS_LIBRARY = """echo "$0: error while loading shared libraries: libnss3.so: cannot open" >&2
exit 127"""


def program(path: Path, script: str) -> str:
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return str(path)


def install(monkeypatch: pytest.MonkeyPatch, downloaded: str, of_system: str | None) -> None:
    monkeypatch.delenv("BROWSER_PATH", raising=False)
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(
        Chromium, "find_browser", lambda skip_local: of_system if skip_local else downloaded
    )


def test_the_system_browser_replaces_a_download_that_cannot_start(tmp_path, monkeypatch) -> None:
    works = program(tmp_path / "system", "exit 0")
    install(monkeypatch, program(tmp_path / "download", LACKS_LIBRARY), works)
    assert find_browser() == works


def test_the_browser_that_the_user_names_comes_before_a_download(tmp_path, monkeypatch) -> None:
    install(monkeypatch, program(tmp_path / "download", "exit 0"), None)
    monkeypatch.setenv("BROWSER_PATH", named := program(tmp_path / "named", "exit 0"))
    assert find_browser() == named


def test_the_missing_library_is_named(tmp_path, monkeypatch) -> None:
    install(monkeypatch, program(tmp_path / "download", LACKS_LIBRARY), None)
    with pytest.raises(InputError, match=r"download lacks the library libnss3\.so"):
        find_browser()


def test_a_mistyped_path_is_named(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("BROWSER_PATH", str(tmp_path / "chromum"))
    with pytest.raises(InputError, match="chromum"):
        find_browser()
