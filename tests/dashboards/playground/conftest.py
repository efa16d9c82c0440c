"""Fixtures: the static site."""

import os
from pathlib import Path

import pytest

from dashboards import playground_site
from dashboards.playground.site import downloads


@pytest.fixture(scope="session")
def offline_site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Write a site that needs no other host. Skip the test without the files of Pyodide."""
    if downloads.FOLDER_VARIABLE not in os.environ:
        pytest.skip(f"{downloads.FOLDER_VARIABLE} names no folder")
    folder = tmp_path_factory.mktemp("site")
    playground_site.write(folder, offline=True)
    return folder
