"""Released runs keep their settings, and the links to their points.

`points.toml` only grows: a new result folder adds its entry.
"""

import hashlib
import tomllib
from collections.abc import Iterable
from pathlib import Path

import pytest

from experiments.storage import store
from experiments.storage.point_ids import point_ids

HERE = Path(__file__).parent
PINNED = tomllib.loads((HERE / "points.toml").read_text())
FOLDERS = sorted(path.parent.name for path in HERE.glob(f"*/{store.RUNS_FILE}"))


def digest(values: Iterable[object]) -> str:
    return hashlib.blake2b(repr(list(values)).encode(), digest_size=6).hexdigest()


def fingerprint(folder: str) -> dict[str, str]:
    runs = store.all_runs(HERE / folder).sort_values("run_id")
    return {
        "links": digest(point_ids(folder, runs)),
        "settings": digest(runs[PINNED["settings"]].to_numpy(object).tolist()),
    }


@pytest.mark.parametrize("folder", FOLDERS)
def test_released_runs_keep_their_links_and_settings(folder: str) -> None:
    assert fingerprint(folder) == PINNED["folders"].get(folder)
