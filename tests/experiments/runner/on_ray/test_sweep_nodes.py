"""A cluster that changes during a sweep, or before it resumes, does not change its result."""

import io
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.cluster import node_survey
from actors.cluster.layout import Layout
from actors.cluster.node_locks import NodeLocks
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.errors import ConnectionFailed, RunFailed
from experiments.jobs.run_download import RemoteFolder, download_runs
from experiments.metrics.run_result import RunResult
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.on_ray.sweep_nodes import REPLACEMENT_S, SweepNodes
from experiments.runner.preparation import prepare_sweep
from experiments.runner.suite_plan import missing_runs
from experiments.runner.suite_run import run_suite
from experiments.storage import store
from experiments.storage.placements import MISPLACED
from experiments.suite import Suite, expand
from experiments.suite.run_config import RunConfig
from experiments.terminal import Terminal
from experiments.testbed.testbed import OWN_TEST_BED_VARIABLE
from tests.support.cloud import Cloud, Group
from tests.support.fake_backend import WORKSTATION, FakeBackend, measured
from tests.support.fixed_runs import run_all

pytestmark = pytest.mark.system

STATED = {"clients": 1000, "soft_quota_cores": 0.0, "requests_per_frame_max": 0}
SUITE = Suite(
    name="s", repeats=2, base={"client_actors": 1, "warmup_s": 0.1, "duration_s": 0.5, **STATED}
)


class Lab(Cloud):
    """A cluster without an autoscaler, on which runs end at once."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
        super().__init__(monkeypatch)
        self.has_autoscaler = False
        self.folder = folder
        self.during_runs: list[Callable[[], object]] = []
        monkeypatch.setattr(RayConnection, "__enter__", lambda connection: connection)
        monkeypatch.setattr(RayBackend, "_run_together", self._run_together)
        monkeypatch.setattr(node_survey, "describe", lambda ids: dict.fromkeys(ids, WORKSTATION))

    def sweep(self, suite: Suite = SUITE, *, new_nodes: int = 0) -> list[int]:
        """Add nodes, run the missing runs, and return the node count of each run of the suite."""
        for _ in range(new_nodes):
            self.launch()
        finished = run_suite(
            prepare_sweep(suite, self.folder), Terminal(file=io.StringIO()), address="local"
        )
        return finished.runs["nodes"].to_list()

    def layouts(self) -> list[Layout]:
        return list(map(Layout.parse, store.read_runs(self.folder)["layout"]))

    def crash(self) -> None:
        self.lose_node()
        raise RunFailed("replica-0 died")

    def _run_together(self, configs: dict[str, RunConfig]) -> list[RunResult]:
        results = [on_nodes(config, len(self.nodes())) for config in configs.values()]
        if self.during_runs:
            self.during_runs.pop(0)()
        return results


def on_nodes(config: RunConfig, nodes: int) -> RunResult:
    return measured(config)._replace(nodes=min(config.replicas, nodes))


def store_runs(folder: Path, *nodes: int, suite: Suite = SUITE) -> None:
    """Store runs on these node counts, as an earlier release did."""
    counts = iter(nodes)
    with (
        store.ResultsWriter(folder, suite) as results,
        FakeBackend(lambda config: on_nodes(config, next(counts))) as backend,
    ):
        run_all(suite, expand(suite), backend=backend, results=results)


@pytest.fixture
def lab(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Lab:
    return Lab(monkeypatch, tmp_path)


@pytest.mark.parametrize("nodes", [3, 4], ids=["hosts would share", "clients would join a host"])
@pytest.mark.sampled(every=2)
def test_a_sweep_stops_until_its_lost_node_is_back(lab: Lab, nodes: int) -> None:
    lab.during_runs = [lab.lose_node]
    with pytest.raises(ConnectionFailed, match=r"1 of 2 .* resume with"):
        lab.sweep(new_nodes=nodes)
    assert lab.now_s == REPLACEMENT_S
    with pytest.raises(ConnectionFailed, match="1 of 2"):
        lab.sweep()
    assert lab.sweep(new_nodes=1) == [3, 3]


@pytest.mark.long
def test_even_the_first_run_waits_for_a_replacement_and_is_retried(lab: Lab) -> None:
    lab.launch(delay_s=50)
    lab.during_runs = [lab.crash]
    assert lab.sweep(new_nodes=3) == [3, 3]
    assert lab.now_s == 50


@pytest.mark.long
def test_a_duet_gets_its_nodes_from_the_autoscaler_again_and_releases_them(lab: Lab) -> None:
    lab.has_autoscaler = True
    lab.during_runs = [lab.crash]
    axes = {"protocol": ["jpaxos", "spaxos"]}
    duet = replace(SUITE, repeats=1, axes=axes, base=SUITE.base | {"pairing": "duet"})
    assert lab.sweep(duet) == [3, 3]
    assert (len(lab.nodes()), lab.placement_groups) == (7, [])


@pytest.mark.long
def test_a_run_that_keeps_losing_nodes_fails(lab: Lab) -> None:
    lab.during_runs = [lab.crash] * 4
    assert lab.sweep(new_nodes=9) == [0, 3]


@pytest.mark.parametrize(("nodes", "settings"), [(2, {}), (3, {"network_delay_ms": 1.0})])
@pytest.mark.sampled(every=2)
def test_hosts_that_share_nodes_or_are_modelled_continue_on_the_rest(
    lab: Lab, nodes: int, settings: dict
) -> None:
    lab.during_runs = [lab.lose_node]
    suite = replace(SUITE, base=SUITE.base | settings)
    assert lab.sweep(suite, new_nodes=nodes) == [nodes, nodes - 1]
    assert set(store.read_runs(lab.folder)["outcome"]) == {"ok"}


@pytest.mark.parametrize("precision", [0.0, 5.0])
@pytest.mark.sampled(every=2)
def test_runs_on_shared_nodes_are_retried_if_the_cluster_grows(lab: Lab, precision: float) -> None:
    lab.during_runs = [lab.launch]
    assert set(lab.sweep(replace(SUITE, repeats=3, precision=precision), new_nodes=2)) == {3}


def test_a_stored_misplaced_run_is_not_pooled_but_retried_and_kept(lab: Lab) -> None:
    store_runs(lab.folder, 3, 2)
    assert aggregate_repeats(store.read_runs(lab.folder))["repeats"].to_list() == [1]
    _, run_id = store.read_runs(lab.folder)["run_id"]
    counters = (lab.folder / f"counters/{run_id}.parquet").read_bytes()
    assert lab.sweep(new_nodes=4) == [3, 3]
    assert (lab.folder / f"counters/{run_id}.parquet").read_bytes() == counters
    assert store.all_runs(lab.folder)["nodes"].to_list() == [3, 2, 3]


@pytest.mark.long
def test_a_whole_point_on_shared_nodes_is_retried(lab: Lab) -> None:
    suite = replace(SUITE, repeats=1, axes={"clients": [1, 2]})
    store_runs(lab.folder, 3, 2, suite=suite)
    assert lab.sweep(suite, new_nodes=3) == [3, 3]


@pytest.mark.long
def test_stored_runs_with_other_settings_do_not_set_the_node_count(lab: Lab) -> None:
    store_runs(lab.folder, 3, 3)
    assert lab.sweep(replace(SUITE, base=SUITE.base | {"clients": 7}), new_nodes=1) == [1, 1]


@pytest.mark.long
def test_a_download_replaces_a_misplaced_run(tmp_path: Path) -> None:
    def read(name: str) -> bytes | None:
        path = tmp_path / "job" / name
        return path.read_bytes() if path.is_file() else None

    store_runs(tmp_path / "job", 3, 3)
    store_runs(tmp_path / "home", 3, 2)
    assert download_runs(RemoteFolder(read), SUITE, tmp_path / "home").runs == 1
    assert store.read_runs(tmp_path / "home")["nodes"].to_list() == [3, 3]


@pytest.mark.long
def test_a_run_beside_its_clients_is_retried_once_they_have_a_node(lab: Lab) -> None:
    lab.during_runs = [lab.launch]
    lab.sweep(new_nodes=3)
    assert store.read_runs(lab.folder)["clients_apart"].to_list() == [1, 1]
    assert store.all_runs(lab.folder)["retry_reason"].to_list() == ["", "", MISPLACED]


@pytest.mark.long
def test_a_peak_search_is_finished_on_the_grown_cluster(lab: Lab) -> None:
    lab.during_runs = [lab.launch]
    suite = replace(SUITE, repeats=1, peak=True, loads_below_peak=0)
    assert set(lab.sweep(suite, new_nodes=2)) == {3}
    assert set(store.read_runs(lab.folder)["nodes"]) == {3}
    assert missing_runs(prepare_sweep(suite, lab.folder).suite, lab.folder) == []


@pytest.mark.parametrize("runs", [1, 2])
def test_hosts_leave_the_only_large_node_to_the_clients(lab: Lab, runs: int) -> None:
    lab.groups = {"large": Group(8), "small": Group(1)}
    for group in ["large", *["small"] * 3 * runs]:
        lab.launch(group)
    configs = [RunConfig(client_actors=4)] * runs
    nodes = SweepNodes(PlacementFloor())
    nodes.prepare(configs)
    for placement in nodes.placements(configs):
        assert "n0" not in placement.layout.hosts
        assert set(placement.layout.clients) == {"n0"}


@pytest.mark.parametrize("runs", [1, 2])
def test_runs_are_placed_on_the_nodes_that_a_busy_cluster_adds(lab: Lab, runs: int) -> None:
    lab.has_autoscaler = True
    for _ in range(8):
        lab.launch()
    lab.busy_cpus = dict.fromkeys(lab.nodes(), 4)
    configs = [RunConfig(client_actors=1)] * runs
    nodes = SweepNodes(PlacementFloor())
    nodes.prepare(configs)
    for placement in nodes.placements(configs):
        assert placement.layout.nodes.isdisjoint(lab.busy_cpus)
        assert len(placement.layout.nodes) == 4


def test_a_run_waits_for_busy_cpus_if_the_cluster_cannot_grow(lab: Lab) -> None:
    lab.has_autoscaler = True
    lab.groups = {"any": Group(4, nodes_max=4)}
    for _ in range(4):
        lab.launch()
    lab.busy_cpus = {"n0": 4, "n1": 4}
    nodes = SweepNodes(PlacementFloor())
    nodes.prepare([RunConfig()])
    (placement,) = nodes.placements([RunConfig()])
    assert placement.layout.nodes == lab.nodes().keys()


def test_a_run_avoids_the_busy_node_of_a_cluster_without_an_autoscaler(lab: Lab) -> None:
    lab.busy_cpus = {"n0": 4}
    lab.sweep(new_nodes=5)
    assert [layout.nodes for layout in lab.layouts()] == [{"n1", "n2", "n3", "n4"}] * 2


def test_a_job_that_has_only_the_rows_of_earlier_runs_keeps_their_layout(lab: Lab) -> None:
    lab.busy_cpus = {"n0": 4}  # So the first layout differs from that of a new sweep.
    suite = replace(SUITE, repeats=1, axes={"protocol": ["jpaxos", "spaxos"]})
    lab.sweep(suite, new_nodes=5)
    lab.busy_cpus = {}
    for table in store.TABLES:
        shutil.rmtree(lab.folder / table, ignore_errors=True)
    lab.sweep(replace(suite, repeats=2), new_nodes=1)
    assert lab.layouts() == [Layout(("n1", "n2", "n3"), ("n4",))] * 4


def test_a_resumed_sweep_waits_for_its_machines_after_ray_has_restarted(lab: Lab) -> None:
    lab.addresses = {f"n{number}": f"10.0.0.{number % 5}" for number in range(10)}
    lab.rivals = {"n0": ("other", 100)}  # So the first layout differs from that of a new sweep.
    lab.sweep(replace(SUITE, repeats=1), new_nodes=5)
    for _ in range(5):
        lab.lose_node()
    lab.rivals = {"n6": ("other", 100)}
    lab.sweep(new_nodes=5)
    assert lab.now_s >= 100
    assert lab.layouts()[-1][:2] == (("n6", "n7", "n8"), ("n9",))


@pytest.mark.parametrize(("nodes", "clients_apart"), [(3, 0), (4, 1)])
def test_more_client_actors_than_cpus_stay_on_one_node(
    lab: Lab, nodes: int, clients_apart: int
) -> None:
    suite = Suite(
        name="s", repeats=1, base={"duration_s": 0.5, **STATED}, axes={"client_actors": [1, 8]}
    )
    lab.sweep(suite, new_nodes=nodes)
    placed = {(layout.hosts, *set(layout.clients)) for layout in lab.layouts()}
    assert placed == {(("n0", "n1", "n2"), f"n{nodes - 1}")}
    assert set(store.read_runs(lab.folder)["clients_apart"]) == {clients_apart}


def test_a_duet_names_the_nodes_that_it_lacks(lab: Lab) -> None:
    for _ in range(5):
        lab.launch()
    configs = [RunConfig(protocol=name, pairing="duet") for name in ("jpaxos", "spaxos")]
    nodes = SweepNodes(PlacementFloor())
    nodes.prepare(configs)
    with pytest.raises(RunFailed, match="6 Ray nodes"):
        nodes.placements(configs)


@pytest.mark.parametrize("settings", [{}, {"network_delay_ms": 1.0}], ids=["real", "modelled"])
def test_a_sweep_waits_for_its_turn_beyond_all_timeouts_and_says_for_whom(
    lab: Lab, settings: dict, caplog: pytest.LogCaptureFixture
) -> None:
    for _ in range(4):
        lab.launch()
    lab.rivals = dict.fromkeys(lab.nodes(), ("other (job 7)", 3600))
    shown: list[str] = []
    SweepNodes(PlacementFloor(), on_wait=shown.append).prepare([RunConfig(**settings)])
    assert lab.now_s == 3600
    assert shown == ["other (job 7)", ""]
    assert caplog.text.count("other (job 7)") == 1


def test_a_new_sweep_takes_free_nodes_but_a_resumed_one_waits_for_its_own(lab: Lab) -> None:
    lab.rivals = {"n0": ("other", 100)}
    lab.sweep(replace(SUITE, repeats=1), new_nodes=8)
    assert lab.now_s == 0
    (layout,) = lab.layouts()
    assert "n0" not in layout.nodes
    lab.rivals = {layout.hosts[0]: ("other", 100)}
    lab.busy_cpus = {layout.hosts[0]: 4}
    lab.sweep(replace(SUITE, repeats=2))
    assert lab.now_s >= 100
    assert lab.layouts() == [layout] * 2


def test_a_sweep_locks_the_nodes_of_its_hosts_and_clients_and_no_others(
    lab: Lab, monkeypatch: pytest.MonkeyPatch
) -> None:
    for _ in range(8):
        lab.launch()
    locked: set[str] = set()
    monkeypatch.setattr(NodeLocks, "try_take", lambda _, names: not locked.update(names))
    nodes, configs = SweepNodes(PlacementFloor()), [RunConfig(client_actors=2)]
    nodes.prepare(configs)
    assert locked == nodes.placements(configs)[0].layout.nodes
    assert len(locked) == 5


@pytest.mark.parametrize("is_private", [True, False], ids=["private Ray", "own test bed"])
def test_nodes_that_no_other_sweep_uses_are_not_locked(
    lab: Lab, monkeypatch: pytest.MonkeyPatch, is_private: bool
) -> None:
    lab.launch()
    if not is_private:
        monkeypatch.setenv(OWN_TEST_BED_VARIABLE, "1")
    monkeypatch.delattr(NodeLocks, "rivals")
    monkeypatch.delattr(NodeLocks, "try_take")
    nodes, configs = SweepNodes(PlacementFloor()), [RunConfig(client_actors=1)]
    nodes.prepare(configs, is_private=is_private)
    assert nodes.placements(configs)[0].layout.nodes == {"n0"}


def test_a_run_whose_cpus_are_taken_is_retried_on_new_nodes(lab: Lab) -> None:
    def crowd_out() -> None:
        lab.busy_cpus = dict.fromkeys(lab.nodes(), 4)
        raise RunFailed("hosts and clients need 4 CPUs")

    lab.has_autoscaler = True
    lab.during_runs = [crowd_out]
    assert lab.sweep(replace(SUITE, repeats=1)) == [3]
    assert len(lab.nodes()) == 8


def test_a_modelled_host_whose_node_is_killed_gets_its_own(lab: Lab) -> None:
    lab.has_autoscaler = True
    config = RunConfig(client_actors=1, network_delay_ms=1.0, faults="1 kill node 1")
    SweepNodes(PlacementFloor()).prepare([config])
    assert len(lab.nodes()) == 4


@pytest.mark.parametrize(
    ("version", "group", "is_named"), [(1, "host", True), (2, "host", False), (1, "any", False)]
)
def test_a_run_that_lacks_labelled_nodes_names_the_version_of_the_autoscaler(
    monkeypatch: pytest.MonkeyPatch, version: int, group: str, is_named: bool
) -> None:
    cloud = Cloud(monkeypatch)
    cloud.version, cloud.groups = version, {group: Group(1, nodes_max=2)}
    *_, ended = RayBackend().run_all(expand(replace(SUITE, repeats=1)))
    assert "CPUs" in ended.result.outcome
    assert ("RAY_enable_autoscaler_v2=1" in ended.result.outcome) == is_named
