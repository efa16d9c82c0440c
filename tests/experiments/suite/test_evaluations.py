import pytest

from actors.simulation.run import simulate_run
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.run_result import to_tables
from experiments.reproduction.claims import CLAIMS
from experiments.suite import expand, load_suite
from experiments.suite.evaluations import EVALUATIONS, FIGURES, SUITES, suites_of
from experiments.suite.measured_suites import NAMES

ALL_SUITES = {*SUITES, *NAMES}


@pytest.mark.parametrize("name", SUITES)
def test_every_suite_of_the_evaluation_is_built_in_and_has_a_shorter_form(name: str) -> None:
    whole = load_suite(name)
    quick = load_suite(name, SUITES[name])
    load_s = [sum(run.config.load_s for run in expand(suite)) for suite in (whole, quick)]
    assert load_s[1] < load_s[0]


@pytest.mark.parametrize("figure_id", FIGURES)
def test_every_figure_is_drawn_from_suites_of_the_evaluation(figure_id: str) -> None:
    figure = FIGURES[figure_id]
    assert figure.figure_id == figure_id
    assert set(figure.suites) <= ALL_SUITES
    assert figure.caption.endswith(".")


def test_every_suite_has_a_figure_and_every_claim_uses_known_suites() -> None:
    assert set(suites_of(FIGURES)) == ALL_SUITES
    assert {suite for claim in CLAIMS for suite in claim.suites} <= ALL_SUITES
    assert len({claim.claim_id for claim in CLAIMS}) == len(CLAIMS)


def test_a_suite_that_several_figures_share_is_run_once() -> None:
    suites = suites_of(["throughput_by_clients", "latency_by_clients", "latency_without_load"])
    assert suites == ["srds12_unloaded", "srds12_clients"]


def test_only_the_full_reproduction_confirms_the_main_ratio_on_ray() -> None:
    evaluation = EVALUATIONS["spaxos"]
    assert "srds12_on_ray" in suites_of(evaluation.figures_for(quick=False))
    assert "srds12_on_ray" not in suites_of(evaluation.figures_for(quick=True))


@pytest.mark.parametrize("name", ["srds12_replicas", "srds12_split", "srds12_request_size"])
def test_a_quick_reproduction_searches_its_peaks_like_the_full_one(name: str) -> None:
    whole, quick = load_suite(name), load_suite(name, SUITES[name])
    assert quick.peak
    assert set(quick.asked()) < set(whole.asked())


@pytest.mark.long
def test_jpaxos_reaches_the_peak_that_the_profile_was_fitted_to() -> None:
    suite = load_suite("srds12_clients", ["protocol=jpaxos", "clients=4000", "duration_s=4"])
    (config,) = suite.points()
    found = to_tables(simulate_run(config.workload_config(), config.load_s))
    numbers = run_metrics(config, found.tables)
    assert found.safety == "ok"
    assert numbers["throughput_rps"] == pytest.approx(70_000, rel=0.02)
