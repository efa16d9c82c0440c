"""A run records the package versions of each node, and is flagged if they differ."""

from importlib import metadata
from pathlib import Path
from unittest.mock import patch

import pytest

from actors.cluster.demand import Place
from actors.protocols.types import NodeId
from actors.runtime import package_versions
from actors.runtime.package_versions import MEASURED_PACKAGES, measured_versions
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.metrics.run_result import RunResult
from experiments.schema.tables import TABLES, VERSION_COLUMNS
from experiments.storage import environment, store
from tests.support.fake_backend import measured
from tests.support.results.diagnosed import FAULTLESS
from tests.support.results.single_run import CONFIG, SUITE, row_of

SAME = dict.fromkeys(MEASURED_PACKAGES, "1.0")
OTHER = SAME | {"xxhash": "3.6"}


def run_on(*versions: dict[str, str], address: str = "") -> RunResult:
    """Return a run with a replica on each of some nodes."""
    places = {
        NodeId("replica", host): Place(f"node{host:06}", address or f"192.0.2.{host}", 1, each)
        for host, each in enumerate(versions)
    }
    return measured(CONFIG).with_placement(CONFIG, places)


def test_the_driver_records_its_version_of_xxhash() -> None:
    assert environment.describe()["xxhash_version"] == metadata.version("xxhash")


def test_a_missing_package_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(package_versions, "MEASURED_PACKAGES", ("no-such-package",))
    assert measured_versions.__wrapped__() == {"no-such-package": package_versions.MISSING}


def test_equal_nodes_have_no_mismatch() -> None:
    assert run_on(SAME, SAME, SAME).version_mismatch == ""


def test_the_warning_names_the_package_and_each_version_with_its_nodes() -> None:
    mismatch = run_on(SAME, OTHER, SAME).version_mismatch
    odd, usual = mismatch.split(";")
    assert all(fact in odd for fact in ("xxhash 3.6", "192.0.2.1"))
    assert all(fact in usual for fact in ("xxhash 1.0", "192.0.2.0", "192.0.2.2"))
    assert "numpy" not in mismatch
    found = check_results(FAULTLESS.assign(version_mismatch=mismatch), NO_SUITE)
    assert set(found["rule"]) == {"mixed-versions"}
    assert all(mismatch in words for words in found["words"])


def test_nodes_at_one_address_are_told_apart() -> None:
    mismatch = run_on(SAME, OTHER, address="192.0.2.1").version_mismatch
    assert all(node in mismatch for node in ("000000", "000001"))


def test_a_large_cluster_names_its_odd_node_but_not_all_others() -> None:
    mismatch = run_on(*[SAME] * 20, OTHER).version_mismatch
    assert "192.0.2.20" in mismatch
    assert mismatch.count("192.0.2.") <= 5


def test_older_runs_of_a_folder_have_empty_versions(tmp_path: Path) -> None:
    tables = dict(run_on(SAME, OTHER).tables)
    added = [*VERSION_COLUMNS.values()]
    columns_before = {key: kind for key, kind in TABLES["placement"].items() if key not in added}
    with store.ResultsWriter(tmp_path, SUITE) as writer:
        with patch.dict(TABLES, placement=columns_before):
            older = tables | {"placement": tables["placement"].drop(columns=added)}
            writer.save_run(row_of("old"), older)
        writer.save_run(row_of("new"), tables)
    assert store.placement(tmp_path, ["old"])["xxhash_version"].to_list() == ["", ""]
    both = store.placement(tmp_path, ["old", "new"])
    assert both["xxhash_version"].to_list() == ["", "", "1.0", "3.6"]
