"""Released runs keep their ids and settings, and every revision keeps its defaults.

`run_ids.toml` only grows: a new revision or a new result folder adds its entry.
"""

import hashlib
import tomllib
from collections.abc import Iterable
from pathlib import Path

import pytest
from msgspec.structs import replace

from dashboards.app.result_index import _point_ids
from experiments.storage import store
from experiments.suite import Suite, expand, run_id_of
from experiments.suite.revisions import REVISION

HERE = Path(__file__).parent
PINNED = tomllib.loads((HERE / "run_ids.toml").read_text())
FOLDERS = sorted(path.parent.name for path in HERE.glob(f"*/{store.RUNS_FILE}"))


def digest(values: Iterable[object]) -> str:
    return hashlib.blake2b(repr(list(values)).encode(), digest_size=6).hexdigest()


def ids_by_case(revision: int) -> dict[str, str]:
    suite = Suite(name="pinned", revision=revision)
    return {
        name: expand(replace(suite, base=settings))[0].run_id
        for name, settings in PINNED["cases"].items()
    }


def fingerprint(folder: str) -> dict[str, str]:
    runs = store.all_runs(HERE / folder).sort_values("run_id")
    return {
        "runs": digest(map(run_id_of, runs.to_dict("records"))),
        "links": digest(_point_ids(folder, runs)),
        "settings": digest(runs[PINNED["settings"]].to_numpy(object).tolist()),
    }


@pytest.mark.parametrize("revision", range(REVISION + 1))
def test_a_default_changes_only_with_a_new_revision(revision: int) -> None:
    assert ids_by_case(revision) == PINNED["revisions"].get(str(revision)), (
        "a changed default needs a new revision, and a new setting its former value: "
        "see docs/internals/additions.md"
    )


@pytest.mark.parametrize("folder", FOLDERS)
def test_released_runs_keep_their_ids_links_and_settings(folder: str) -> None:
    assert fingerprint(folder) == PINNED["folders"].get(folder)
