"""How runs under a soft quota are checked, diagnosed and described."""

import pandas as pd
import pytest
from msgspec.structs import replace

from experiments.analysis.real_hardware import RealHardware
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.bottlenecks.unequal_hosts import utilization_by_host
from experiments.runner.planning.fairness import survey_of
from experiments.runner.planning.peak import first_guess
from experiments.runner.planning.sizing import Sizing
from experiments.runner.search.peak_settings import TUNED
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.validity import is_on_other_hardware
from experiments.storage.other_hardware import invalidate_other_hardware
from experiments.suite.run_config import RunConfig
from experiments.text import tags
from experiments.text.methods import about_systems
from tests.experiments.reproduction.real_hosts.made_up import machines
from tests.support.fake_reproduction import invoke
from tests.support.node_samples import measured_with

CORES = 0.1
HOST = {
    "own_node": 0.0, "host_cores": CORES, "quota_cores": CORES, "soft_quota": 1.0,
    "quota_cpu_s": 0.002, "charged_s": 0.001, "cpu_s": 0.003, "quota_lost_s": 0.0,
}  # fmt: skip
FULL = {"quota_cpu_s": 0.01, "charged_s": 0.009, "cpu_s": 0.011, "quota_exhausted_s": 0.09}


def measured(hosts=None, leader=FULL, **settings):
    """Return a run whose hosts share one node, and its tables."""
    return measured_with(
        HOST | (hosts or {}),
        leader,
        coordinators={"charged_s": 0.001, "cpu_s": 0.002},
        **{"nodes": 1, "soft_quota_cores": CORES} | settings,
    )


def table(*runs, **columns) -> pd.DataFrame:
    return pd.DataFrame(runs).assign(**{"machines": 1.0, "cores_kept_awake": 1.0} | columns)


def rules(runs: pd.DataFrame) -> set[str]:
    return set(check_results(runs, NO_SUITE)["rule"])


@pytest.mark.parametrize(
    "settings",
    [
        {"backend": "simulation", "profile": "ethernet-10mbit"},
        {"profile": "srds12"},
        {"protocol": "etcd", "service": "kv"},
        {"soft_quota_cores": 0.001},
        {"soft_quota_cores": 2},
        {"pairing": "duet"},
        {"transport": "ray"},
    ],
)
def test_a_quota_that_actors_cannot_enforce_is_refused_in_one_line(settings, tmp_path) -> None:
    options = [
        f"--set={key}={value}" for key, value in ({"soft_quota_cores": CORES} | settings).items()
    ]
    (suite := tmp_path / "s.toml").write_text("[base]\nclients = 3\n")
    result = invoke("run", str(suite), "--dry-run", f"--out={tmp_path / 'out'}", *options)
    assert result.exit_code == 2
    (line,) = result.stderr.splitlines()
    assert "soft_quota_cores" in line


@pytest.mark.parametrize("settings", [{}, {"egress_mbit_s": 1000.0}])
def test_a_used_up_quota_is_a_peak_and_rays_threads_are_no_part_of_it(settings: dict) -> None:
    run, tables = measured(**settings)
    assert (Bottleneck.of(run).name, Bottleneck.of(run).bound) == ("CPU of the leader", "exact")
    assert (run["host_cores"], run["ray_cores"]) == (CORES, 0)
    assert run["throttled_share"] == pytest.approx(0.9)
    load = utilization_by_host(run, tables["counters"])["cpu_cores"]
    assert list(load) == pytest.approx([1, 0.2, 0.2])


def test_a_starved_follower_makes_a_saturated_leader_a_bound() -> None:
    run, _ = measured({"quota_lost_s": 0.03}, FULL | {"quota_lost_s": 0.0})
    assert run["lost_quota_share"] == pytest.approx(0.3)
    assert (run["limited_by"], Bottleneck.of(run).bound) == ("machine", "at least")
    assert "starved-host" in rules(table(run))
    assert limited_by(run | {"follower_lag_share": 0.2}) == "machine", "it explains the lag"
    assert "starved-host" not in rules(table(run, limited_by="offered rate")), "that is no bound"


def test_a_host_that_exceeds_its_quota_by_more_than_rays_idle_threads_gets_a_warning() -> None:
    run, _ = measured(leader=FULL | {"cpu_s": 0.021})
    assert run["excess_quota_share"] == pytest.approx((0.21 + 0.02 - CORES - 2 * 0.04) / CORES)
    assert rules(table(run)) - rules(table(measured()[0])) == {"exceeded-quota"}


def test_sleeping_cores_get_a_warning() -> None:
    run, _ = measured()
    assert rules(table(run, cores_kept_awake=0.0)) - rules(table(run)) == {"sleeping-cores"}


@pytest.mark.parametrize(
    ("other", "probe_ms", "is_marked"),
    [
        ({"protocol": "jpaxos", "case": "J", "clients": 10, "batch_delay_ms": 9.0}, 1.2, True),
        ({"protocol": "jpaxos"}, 1.1, False),
        ({"protocol": "jpaxos", "repeat": 1}, 2.0, False),
        ({"protocol": "jpaxos", "arrival_rate_rps": 1000.0}, 2.0, False),
        ({"protocol": "jpaxos", "peak_role": "trial"}, 2.0, False),
    ],
)
def test_a_pair_is_marked_if_the_machines_speed_differed(other, probe_ms, is_marked) -> None:
    run, _ = measured(case="S")
    runs = table(run, run | other | {"run_id": "other"}, speed_probe_ms=[1.0, probe_ms])
    found = check_results(runs, NO_SUITE)
    assert (found["rule"] == "changing-speed").sum() == 2 * is_marked


def test_only_runs_at_the_same_value_of_an_axis_are_a_pair() -> None:
    run, _ = measured()
    runs = [
        run | {"protocol": name, "clients": n} for n in (10, 20) for name in ("spaxos", "jpaxos")
    ]
    found = check_results(table(*runs, run_id=list("abcd"), speed_probe_ms=[1, 1, 2, 3]), NO_SUITE)
    assert set(found.loc[found["rule"] == "changing-speed", "run_id"]) == {"c", "d"}


def test_a_search_does_not_size_its_load_by_links_that_the_quota_cannot_fill() -> None:
    point = RunConfig(protocol="spaxos", replicas=7, soft_quota_cores=CORES)
    linked = replace(point, egress_mbit_s=1000.0, ingress_mbit_s=1000.0, network_delay_ms=0.1)
    guesses = [first_guess(Sizing(each, TUNED), each).clients for each in (point, linked)]
    assert guesses[0] == guesses[1]


def test_clients_get_the_cores_that_the_quotas_leave() -> None:
    survey = survey_of(machines(1, 8), hosts=11, quota_cores=0.3)
    assert (survey.can_pin, survey.client_actors_max) == (False, 4)


def test_tags_and_methods_name_the_kind_of_quota() -> None:
    runs = table(measured()[0])
    for text in (*tags.places(runs), " ".join(about_systems.hosts(runs))):
        assert "soft" in text
        assert "0.1" in text


def test_a_sweep_over_quotas_is_not_other_hardware() -> None:
    half = {"host_cores": CORES / 2, "quota_cores": CORES / 2}
    unlimited, _ = measured_with({"own_node": 0.0}, nodes=1)
    runs = table(measured()[0], measured(half, soft_quota_cores=CORES / 2)[0], unlimited)
    assert not is_on_other_hardware(invalidate_other_hardware(runs, runs["run_id"])).any()
    assert RealHardware.of(runs.iloc[:2].assign(own_node=1.0)).quota_cores == 0
