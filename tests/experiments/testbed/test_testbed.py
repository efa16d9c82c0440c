"""Runs, jobs and faults on a Ray cluster of several hosts on one machine."""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import msgspec
import pandas as pd
import pytest

from actors.cluster.links import Link
from actors.runtime.host_meter import host_cores
from experiments.errors import InputError, RunFailed
from experiments.schema.rows import runs_in
from experiments.schema.tables import TABLES
from experiments.schema.validity import is_on_other_hardware
from experiments.storage import Placement, progress_file, store, to_placement
from experiments.testbed import cgroups
from experiments.testbed import testbed as beds
from experiments.testbed.network import Limits
from experiments.testbed.testbed import Testbed
from tests.experiments.testbed import (
    LIMITS,
    TIMEOUT_S,
    all_processes,
    assert_no_bed_is_left,
    set_link,
)
from tests.support.command import Command, wait_for_replies
from tests.support.conservation import assert_conserved
from tests.support.safety import assert_safe
from tests.support.suites import begin_with

pytestmark = [pytest.mark.testbed, pytest.mark.ray]

CUT_S = 1.5
"""Time for which a link is down: long enough to lose much, but TCP connections survive it."""

# Large requests make the network the bottleneck, not the CPU, which all hosts share here.
BIG = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
clients = 120
request_bytes = 8192
batch_bytes_max = 131_072
dissemination_batch_bytes_max = 131_072
placement = "strict_spread"
warmup_s = 1.0
duration_s = 2.0
[axes]
protocol = ["jpaxos", "spaxos"]
"""

LIGHT = "arrival_rate_rps=100"
"""A setting for runs that need a load, but not its measurement."""

IMPATIENT = """
import runpy
from experiments.runner.on_ray import sweep_nodes
sweep_nodes.REPLACEMENT_S = 2
runpy.run_module("experiments", run_name="__main__")
"""
"""`paxoscope`, with a short wait for the replacement of a lost node."""

SURVEY = """
import msgspec
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite.run_config import RunConfig
with RayBackend("auto") as backend:
    links = backend.measure_links(RunConfig())
print(msgspec.json.encode(links).decode())
"""


class Sweep:
    """The command `paxoscope run` on a test bed, with the suite `BIG` and overrides."""

    def __init__(self, bed: Testbed, folder: Path, overrides: Sequence[str]) -> None:
        suite = folder / "big.toml"
        suite.write_text(BIG)
        self.out = folder / "out"
        self.command = Command(
            *("run", str(suite), "--address", "auto", "--out", str(self.out), "--no-report"),
            *(word for override in overrides for word in ("--set", override)),
            program=bed.command([sys.executable, "-uc", IMPATIENT]),
            environment=bed.environment(),
        )

    def rows(self) -> pd.DataFrame:
        """Wait for the end of the sweep; return its runs in their order, by protocol."""
        ended = self.ended = self.command.ended()
        assert "Traceback" not in ended.out + ended.err, ended.err
        return store.read_runs(self.out).set_index("protocol")


@contextmanager
def _sweep(bed: Testbed, folder: Path, *overrides: str) -> Iterator[Sweep]:
    sweep = Sweep(bed, folder, overrides)
    try:
        yield sweep
    finally:
        sweep.command.kill()


@pytest.mark.long
def test_spaxos_needs_less_of_the_network_of_its_leader(bed: Testbed, tmp_path: Path) -> None:
    """The leader of JPaxos sends every request twice, a host of S-Paxos only its own third."""
    with _sweep(bed, tmp_path) as sweep:
        rows = sweep.rows()
    assert_safe(*rows["safety"])
    assert set(rows["outcome"]) == {"ok"}
    assert set(rows["profile"]) == {"none"}  # Nothing is modelled.
    sent_mbit_s = rows["network_mbit_s_out_leader_host"]
    # Bytes that are queued at the start of the window may count twice.
    assert sent_mbit_s["jpaxos"] < 1.15 * LIMITS.rate_mbit_s
    # Unlike throughput, the cost of a request does not depend on the load of this machine.
    sent_per_request = sent_mbit_s / rows["throughput_rps"]
    assert sent_per_request["jpaxos"] > 2 * sent_per_request["spaxos"]


@pytest.mark.long
@pytest.mark.alone
@pytest.mark.parametrize("limits", [Limits(10, 1), Limits(1000, 0.25)], ids=["links", "cpus"])
def test_the_figures_of_saturated_hosts_agree_and_stay_within_their_limits(
    bed: Testbed, tmp_path: Path, limits: Limits
) -> None:
    bed.set_limits(limits)
    try:
        with _sweep(bed, tmp_path, "request_bytes=1000") as sweep:
            runs = runs_in(sweep.rows().reset_index())
    finally:
        bed.set_limits(LIMITS)
    assert [run["outcome"] for run in runs] == ["ok", "ok"]
    for run in runs:
        tables = {name: store.measurements(name, sweep.out, [run["run_id"]]) for name in TABLES}
        assert_conserved(run, tables)


@pytest.mark.long
def test_repeats_on_faster_links_are_kept_apart(bed: Testbed, tmp_path: Path) -> None:
    settings = "protocol=jpaxos", LIGHT
    with _sweep(bed, tmp_path, *settings) as sweep:
        sweep.rows()
    bed.set_limits(LIMITS._replace(rate_mbit_s=2 * LIMITS.rate_mbit_s))
    try:
        with _sweep(bed, tmp_path, *settings, "repeats=2") as sweep:
            runs = sweep.rows()
    finally:
        bed.set_limits(LIMITS)
    assert is_on_other_hardware(runs).tolist() == [False, True]
    assert runs["host_cpu_id"].nunique() == 1
    assert sweep.ended.code == 0


@pytest.mark.long
@pytest.mark.alone
def test_a_slow_link_appears_in_its_phase_although_clocks_differ_by_days(
    bed: Testbed, tmp_path: Path
) -> None:
    """Requests queue in the downlink of the only host, while its small replies leave at once."""
    with _sweep(
        bed,
        tmp_path,
        "protocol=unreplicated",
        "replicas=1",
        "clients=32",
        "requests_per_frame_max=1",
    ) as sweep:
        run = sweep.rows().iloc[0]
    queue_ms = 32 * 8192 * 8 / LIMITS.rate_mbit_s / 1e3
    assert 0 < run["clock_error_ms"] < queue_ms / 5
    assert run["phase_ms_to_host"] == pytest.approx(queue_ms, rel=0.2)
    assert run["phase_ms_to_client"] < queue_ms / 5


@pytest.mark.long
@pytest.mark.alone
def test_the_costs_of_a_request_match_the_settings_and_the_interfaces(
    bed: Testbed, tmp_path: Path
) -> None:
    with _sweep(bed, tmp_path, "protocol=jpaxos", "clients=1", "batch_delay_ms=20") as sweep:
        run = sweep.rows().iloc[0]
    hosts = store.counters(sweep.out).query("host >= 0 and 1 < time_s <= 3")
    sent, on_wire = hosts[["network_bytes_out", "interface_bytes_out"]].sum()
    assert run["phase_ms_batching"] == pytest.approx(20, rel=0.2)
    assert run.filter(like="phase_ms").sum() == pytest.approx(run["latency_ms_mean"], rel=0.03)
    # Headers add 66 bytes per 1,448, and ACKs up to as much again. Ray itself also sends a little.
    assert 1 < on_wire / sent < 1.15
    assert 1 < run["bytes_per_request"] / (2 * 8192) < 1.15


def test_a_slow_host_gets_a_slower_link_for_its_run(bed: Testbed, tmp_path: Path) -> None:
    # If all requests fit into one batch, the uplink idles while the next ones arrive.
    slow = "slow_hosts=leader link 10%", "protocol=jpaxos", "clients=16", "batch_bytes_max=16_384"
    with _sweep(bed, tmp_path, *slow) as sweep:
        run = sweep.rows().loc["jpaxos"]
    assert run["busiest_resource"] == "uplink of host 0"
    assert run["network_mbit_s_out_leader_host"] == pytest.approx(LIMITS.rate_mbit_s / 10, rel=0.15)
    assert run["link_mbit_s"] == LIMITS.rate_mbit_s
    assert _shaped_rates_mbit_s(bed) == [LIMITS.rate_mbit_s] * 3


@pytest.mark.long
def test_a_limit_fault_changes_a_real_quota_until_the_heal(bed: Testbed, tmp_path: Path) -> None:
    faults = "faults=0.5 limit host 1 cpu to 50%; 0.5 limit host 1 link to 50%; 1.5 heal"
    with _sweep(bed, tmp_path, faults, "protocol=jpaxos", LIGHT) as sweep:
        assert set(sweep.rows()["outcome"]) == {"ok"}
    counters = store.counters(sweep.out)
    limits = counters[counters["host"] == 1].sort_values("time_s")[["host_cores", "link_mbit_s"]]
    full = [LIMITS.cores, LIMITS.rate_mbit_s]
    assert limits.iloc[0].tolist() == limits.iloc[-1].tolist() == full
    assert (2 * limits.min()).tolist() == full


def _shaped_rates_mbit_s(bed: Testbed) -> list[float]:
    script = "from actors.operating_system import shaped_rate_mbit_s as rate; print(rate('eth0'))"
    commands = (bed.network.command(host, [sys.executable, "-c", script]) for host in bed.hosts)
    return [float(subprocess.check_output(command)) for command in commands]


TWO_LIMITS = """
import sys
from experiments.metrics.bottlenecks.detection import limited_by
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.run_rows import with_bottleneck
from experiments.suite.run_config import RunConfig
from experiments.testbed import testbed
from experiments.testbed.network import Limits

config = RunConfig(clients=60, request_bytes=1000, warmup_s=0.5, duration_s=1, cooldown_s=0.1)
with RayBackend("auto") as backend:
    for limits in (Limits(rate_mbit_s=5, cores=0), Limits(rate_mbit_s=0, cores=0.15)):
        testbed.find(int(sys.argv[1])).set_limits(limits)
        run = with_bottleneck(config, backend.run(config))
        # Anything else on a follower's node can use up so small a quota, and make it lag.
        cause = limited_by(run | {"follower_lag_share": 0.0})
        print(cause, run["link_mbit_s"], run["host_cores"], run["throttled_s"] > 0)
"""


def test_reused_actors_name_the_current_bottleneck_of_their_hosts(bed: Testbed) -> None:
    if cgroups.cgroup_root() is None:
        pytest.skip("there are no control groups here that limit the CPU")
    program = bed.command([sys.executable, "-c", TWO_LIMITS])
    command = Command(str(bed.number), program=program, environment=bed.environment())
    try:
        ended = command.ended()
    finally:
        command.kill()
        bed.set_limits(LIMITS)
    expected = [f"uplink 5.0 {host_cores()} False", "CPU nan 0.15 True"]
    assert ended.out.splitlines() == expected, ended.err


@pytest.mark.long
@pytest.mark.alone
def test_drawn_runs_speed_up_if_their_named_bottleneck_is_relaxed(bed: Testbed) -> None:
    if cgroups.cgroup_root() is None:
        pytest.skip("there are no control groups here that limit the CPU")
    program = bed.command([sys.executable, "-m", "tests.benchmarks.real_bottlenecks"])
    command = Command(
        f"--bed={bed.number}", "--draws=4", program=program, environment=bed.environment()
    )
    try:
        ended = command.ended()
    finally:
        command.kill()
        bed.set_limits(LIMITS)
    true_bottlenecks, *_ = ended.out.splitlines()[-1].split()
    assert int(true_bottlenecks) >= 3, ended.out


SMALL = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
clients = 8
placement = "strict_spread"
warmup_s = 0.1
duration_s = 0.3
cooldown_s = 0.0
"""


@pytest.mark.long
def test_a_job_runs_on_several_hosts_and_its_results_are_fetched(
    bed: Testbed, tmp_path: Path
) -> None:
    """The command needs no address there."""
    suite, home = tmp_path / "small.toml", tmp_path / "home"
    suite.write_text(SMALL)
    command = Command(
        *("submit", str(suite), "--follow", "--dependencies=cluster"),
        *(f"--remote-dir={bed.folder}", f"--out={home}"),
        program=bed.command([sys.executable, "-m", "experiments"]),
        environment=bed.environment(),
    )
    try:
        ended = command.ended()
    finally:
        command.kill()
    assert ended.code == 0, ended
    (outcome,) = store.read_runs(home)["outcome"]
    assert outcome == "ok"


def _ray_list(bed: Testbed, kind: str) -> list[dict[str, str]]:
    words = ["-m", "ray.scripts.scripts", "list", kind, "--limit=10000", "--format=json"]
    command = bed.command([sys.executable, *words])
    return json.loads(subprocess.check_output(command, env=bed.environment()))


def _live_placement(out: Path) -> Placement:
    """Wait until the progress file has the traffic of every node, and return its placement."""
    wait_for_replies(out)
    while (progress := progress_file.load(out)) and progress.run:
        if all(node.network_mbit_s_out for node in progress.run.placement.nodes):
            return progress.run.placement
        time.sleep(0.1)  # The file is written twice a second.
    raise AssertionError("the run has ended")


@pytest.mark.long
def test_the_placement_is_shown_live_and_in_ray_and_then_stored(
    bed: Testbed, tmp_path: Path
) -> None:
    settings = "protocol=spaxos", "client_actors=1", "duration_s=5", LIGHT
    with _sweep(bed, tmp_path, *settings) as sweep:
        live = _live_placement(sweep.out)
        (run_id,) = sweep.rows()["run_id"]
    stored = to_placement(store.placement(sweep.out, [run_id]).to_dict("records"))
    actors = {
        (each["name"].rpartition("/")[0], each["node_id"]) for each in _ray_list(bed, "actors")
    }
    groups = {each["name"].rpartition("/")[0] for each in _ray_list(bed, "placement-groups")}
    assert groups >= {"paxoscope/big/hosts", "paxoscope/big/client_actors"}
    for placement in (live, stored):
        *hosts, clients = placement.nodes
        assert (placement.leader, clients.client_actors, clients.replicas) == (0, (0,), ())
        assert {node.name for node in hosts} == set(map(bed.ip, bed.hosts))
        for host, node in enumerate(hosts):
            assert node.replicas == node.coordinators == (host,)
            assert (f"paxoscope/big/replica-{host}", node.node_id) in actors
            assert node.cpu_share > 0
            busier_mbit_s = max(node.network_mbit_s_out, node.network_mbit_s_in)
            assert node.link_share == pytest.approx(busier_mbit_s / LIMITS.rate_mbit_s)


@pytest.mark.long
def test_a_sweep_continues_on_the_remaining_nodes(bed: Testbed, tmp_path: Path) -> None:
    """Ray still lists the node whose link is down, and would wait for it for minutes."""
    set_link(bed.network, "host-2", "down")
    (tmp_path / "big.toml").write_text(BIG)
    # The first load must last until Ray has noticed that a node is lost.
    settings = ["placement=spread", "protocol=jpaxos", LIGHT, "duration_s=[15, 1]"]
    long_first = begin_with(tmp_path / "big.toml", lambda config: config.duration_s > 1, settings)
    with _sweep(bed, tmp_path, *long_first) as sweep:
        wait_for_replies(sweep.out)
        bed.network.kill("host-1")
        first, second = sweep.rows().itertuples()
    bed.network.kill("host-2")  # Ray would end there by itself, but later.
    assert "node was terminated unexpectedly" in first.outcome
    assert (second.outcome, second.nodes) == ("ok", 1)


@pytest.mark.long
def test_a_run_continues_without_a_node_that_its_faults_kill(bed: Testbed, tmp_path: Path) -> None:
    """The next run would have no node for its third host, so the sweep stops."""
    before = bed.network.processes("host-2")
    hosts = "host_labels=node=host-0; node=host-1; node=host-2"
    faults = "faults=1 kill node 2"
    with _sweep(bed, tmp_path, "protocol=jpaxos", "repeats=2", LIGHT, faults, hosts) as sweep:
        rows = sweep.rows()
    (first,) = rows.to_dict("records")
    assert_safe(first["safety"])
    assert (first["outcome"], first["nodes"]) == ("ok", 3)
    assert first["throughput_rps"] > 0
    events = store.events(tmp_path / "out", [first["run_id"]])
    assert list(events[["event", "target"]].itertuples(index=False, name=None)) == [
        ("kill", "node-2")
    ]
    assert before
    assert bed.network.processes("host-2") == set()
    assert sweep.ended.code == 1


@pytest.mark.long
def test_a_sweep_stops_without_a_lost_node_and_resumes_with_it(
    bed: Testbed, tmp_path: Path
) -> None:
    settings = "placement=spread", "protocol=jpaxos", "repeats=2", LIGHT
    with _sweep(bed, tmp_path, *settings) as sweep:
        sweep.command.read_until("[1/2]")
        bed.network.kill("host-2")
        assert sweep.rows()["nodes"].to_list() == [3]
    assert sweep.ended.code == 1
    assert "resume with" in sweep.ended.err
    bed.start_ray(["host-2"], beds.RESTARTS)
    with _sweep(bed, tmp_path, *settings) as sweep:
        assert sweep.rows()[["nodes", "clients_apart"]].to_numpy().tolist() == [[3, 1]] * 2


@pytest.mark.long
def test_a_duet_keeps_its_clients_off_the_nodes_of_its_hosts(bed: Testbed, tmp_path: Path) -> None:
    settings = "pairing=duet", "replicas=1", "client_actors=1", "client_labels=node!=head"
    with _sweep(bed, tmp_path, *settings, "clients=2") as sweep:
        assert sweep.rows()[["outcome", "clients_apart"]].to_numpy().tolist() == [["ok", 1]] * 2
    assert store.counters(sweep.out)["has_clients"].max() == 0


@pytest.mark.long
def test_a_run_survives_a_link_that_is_down_for_a_while(bed: Testbed, tmp_path: Path) -> None:
    # No leader is suspected, and the queue of the interface has space for the delayed messages.
    gentle = (LIGHT, "request_bytes=1024", "suspect_timeout_ms=20_000", "duration_s=4.0")
    with _sweep(bed, tmp_path, "protocol=jpaxos", *gentle) as sweep:
        wait_for_replies(sweep.out)
        set_link(bed.network, "host-1", "down")
        time.sleep(CUT_S)
        set_link(bed.network, "host-1", "up")
        rows = sweep.rows()
    assert_safe(rows.loc["jpaxos", "safety"])
    assert rows.loc["jpaxos", "outcome"] == "ok"


@pytest.mark.long
def test_a_failed_start_leaves_nothing_behind(
    possible: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(beds, "START_TIMEOUT_S", 0.1)
    bed = beds.allocate()
    try:
        with pytest.raises(RunFailed, match=r"^head: Ray is not up after 0.1 s$"):
            bed.start(2, LIMITS)
        processes = all_processes(bed.network)
    finally:
        bed.remove()
    assert_no_bed_is_left(bed, processes)


@pytest.mark.long
def test_the_error_of_ray_is_reported_if_it_does_not_start(
    possible: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(beds, "OBJECT_STORE_BYTES", "few")
    monkeypatch.setattr(beds, "RESTARTS", 0)
    with pytest.raises(RunFailed, match=r"^head: Ray does not start: .*object-store.*'few'"):
        beds.create(1, LIMITS)


@pytest.mark.parametrize(
    ("end", "code", "word"),
    [(Command.press_ctrl_c, 130, "interrupted"), (Command.terminate, 143, "terminated")],
)
@pytest.mark.long
def test_a_test_bed_is_removed_when_its_command_is_ended(
    bed: Testbed, end: Callable[[Command], None], code: int, word: str
) -> None:
    """The command is ended while Ray starts. Another test bed stays as it is."""
    before = {each.number for each in beds.list_testbeds()}
    assert bed.number in before
    command = Command("testbed", "run", "--hosts", "1", "sleep", "1000")
    try:
        other = _wait_for_processes(before)
        processes = all_processes(other.network)
        end(command)
        ended = command.ended()
    finally:
        command.kill()
    assert (ended.code, ended.err) == (code, f"paxoscope: {word}\n")
    assert_no_bed_is_left(other, processes)
    assert all(map(bed.network.processes, bed.hosts))


def _wait_for_processes(before: Collection[int]) -> Testbed:
    """Wait until processes run on a new test bed, and return it."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        for bed in beds.list_testbeds():
            if bed.number not in before and all_processes(bed.network):
                return bed
        time.sleep(0.1)
    raise AssertionError("no test bed is set up")


@pytest.mark.long
def test_each_test_bed_has_its_own_number(possible: None) -> None:
    made: list[Testbed] = []
    try:
        made += [beds.allocate(), beds.allocate()]
        assert len({bed.number for bed in made}) == 2
    finally:
        for bed in made:
            bed.remove()
            assert_no_bed_is_left(bed)


@pytest.mark.long
def test_the_number_of_test_beds_is_limited(
    possible: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(beds, "NUMBER_MAX", 0)
    with pytest.raises(InputError, match="0 test beds exist"):
        beds.allocate()


def test_a_survey_measures_each_direction_of_each_link(bed: Testbed) -> None:
    for host in bed.hosts:
        bed.network.limit_rate(host, 40, 40)
    bed.network.limit_rate(bed.hosts[2], 20, 10)
    try:
        done = subprocess.run(
            bed.command([sys.executable, "-c", SURVEY]),
            env=bed.environment(),
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
    finally:
        bed.set_limits(LIMITS)
    assert done.returncode == 0, done.stderr
    *of_hosts, of_clients = msgspec.json.decode(done.stdout.splitlines()[-1], type=list[Link])
    rates = sorted((link.up.mbit_s, link.down.mbit_s) for link in of_hosts)
    assert rates == [pytest.approx(each, rel=0.1) for each in [(20, 10), (40, 40), (40, 40)]]
    assert of_clients.up.is_lower_bound, "the head has no limit, so it fills the links of its peers"
