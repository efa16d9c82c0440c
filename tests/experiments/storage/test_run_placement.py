"""The placement of a stored run is read back by Ray node."""

import shutil
from pathlib import Path

import msgspec
import pandas as pd

from actors.cluster.demand import Place
from actors.protocols.types import NodeId
from experiments.jobs.run_download import RemoteFolder, download_runs
from experiments.storage import PlacedNode, Placement, store, to_placement
from tests.support.fake_backend import measured
from tests.support.results.single_run import CONFIG, SUITE, row_of

SHARED, OTHER = Place("aaa111111", "192.0.2.1", 4), Place("bbb222222", "192.0.2.1", 2)
CLIENTS = Place("ccc333333", "192.0.2.9", 8)
PLACES = {
    NodeId("client_actor", 0): CLIENTS,
    NodeId("client_actor", 1): OTHER,
    **{
        NodeId(role, host): place
        for role in ("replica", "coordinator")
        for host, place in enumerate((SHARED, OTHER, SHARED))
    },
}


def write(folder: Path) -> None:
    counters = measured(CONFIG).tables["counters"]
    meter = {"host_cores": 4.0, "machine_busy_s": 0.3, "machine_idle_s": 0.1}
    metered = counters[counters["host"] == 0].assign(**meter)
    result = measured(CONFIG)
    tables = result.tables | {"counters": pd.concat([metered, counters[counters["host"] > 0]])}
    with store.ResultsWriter(folder, SUITE) as writer:
        placed = result._replace(tables=tables).with_placement(CONFIG, PLACES)
        writer.save_run(row_of("placed"), placed.tables)
        writer.save_run(row_of("simulated"), result.tables)
        writer.save_run(row_of("failed"), result.failed("no quorum").tables)


def read_placement(folder: Path, run_id: str) -> Placement | None:
    return to_placement(store.placement(folder, [run_id]).to_dict("records"))


def test_each_node_lists_its_actors_and_its_load(tmp_path: Path) -> None:
    write(tmp_path)
    placement = read_placement(tmp_path, "placed")
    assert placement == Placement(
        leader=0,
        nodes=(
            PlacedNode(
                name="192.0.2.1 (111111)", node_id=SHARED.node_id, cpus=4, replicas=(0, 2),
                coordinators=(0, 2), host_cores=4.0, cpu_share=placement.nodes[0].cpu_share,
            ),
            PlacedNode(
                name="192.0.2.1 (222222)", node_id=OTHER.node_id, cpus=2, replicas=(1,),
                coordinators=(1,), client_actors=(1,),
            ),
            PlacedNode(name="192.0.2.9", node_id=CLIENTS.node_id, cpus=8, client_actors=(0,)),
        ),
    )  # fmt: skip
    assert round(placement.nodes[0].cpu_share, 6) == 0.75
    assert msgspec.json.decode(msgspec.json.encode(placement), type=Placement) == placement
    assert read_placement(tmp_path, "simulated") is read_placement(tmp_path, "failed") is None


def test_a_download_has_the_placement(tmp_path: Path) -> None:
    def read(name: str) -> bytes | None:
        path = tmp_path / "job" / name
        return path.read_bytes() if path.is_file() else None

    write(tmp_path / "job")
    download_runs(RemoteFolder(read), SUITE, tmp_path / "home")
    assert read_placement(tmp_path / "home", "placed").leader == 0


def test_a_released_folder_has_no_placement_and_no_damage(tmp_path: Path) -> None:
    released = Path(__file__).parents[2] / "released/results-format-2"
    folder = shutil.copytree(released, tmp_path / "released")
    run_ids = store.read_runs(folder)["run_id"]
    assert read_placement(folder, run_ids[0]) is None
    suite = msgspec.structs.replace(SUITE, name=store.read_suite(folder)["name"])
    stored = store.StoredRuns(folder, suite).load()
    assert not any(stored.damaged_table(stored.history.rows[run_id]) for run_id in run_ids)
