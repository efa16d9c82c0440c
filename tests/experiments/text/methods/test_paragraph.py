"""The methods paragraph says what the runs did, and nothing that they did not."""

import re
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from actors.services.workloads import WORKLOADS
from experiments.analysis.sweep_context import NO_SUITE
from experiments.storage.importer.annotations import with_annotations
from experiments.suite.run_config import RunConfig, digest_own_files
from experiments.text.methods.paragraph import cited, methods_paragraph
from experiments.text.methods.references import LATEX, MARKDOWN, PLAIN
from tests.support.results.result_set import failed, runs_of

pytestmark = pytest.mark.system


def runs(**settings: object) -> pd.DataFrame:
    return runs_of(clients=(10, 100)).assign(**settings)


def ycsb(letter: str, **settings: object) -> pd.DataFrame:
    name = f"ycsb-{letter}"
    return runs(**{**WORKLOADS[name], "workload": name, **settings})


def text_of(*parts: pd.DataFrame) -> str:
    return methods_paragraph(pd.concat(parts, ignore_index=True), NO_SUITE, PLAIN)


def about(word: str, *parts: pd.DataFrame) -> str:
    """Return the sentences that contain a word."""
    return " ".join(each for each in re.split(r"(?<=\.) ", text_of(*parts)) if word in each)


def test_protocols_and_paxoscope_are_cited() -> None:
    assert "JPaxos [@jpaxos] and S-Paxos [@spaxos] " in methods_paragraph(
        runs(), NO_SUITE, MARKDOWN
    )
    assert r"S-Raft~\cite{raft,spaxos} " in methods_paragraph(
        runs(protocol="sraft"), NO_SUITE, LATEX
    )
    assert cited(ycsb("a"), NO_SUITE) == ["jpaxos", "spaxos", "paxoscope", "ycsb"]
    assert "@" not in text_of(runs()).replace("CPU @", "")


def test_a_protocol_of_the_user_has_no_citation() -> None:
    assert r"We measured my\_paxos with" in methods_paragraph(
        runs(protocol="my_paxos"), NO_SUITE, LATEX
    )


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(("options", "is_built_in"), [("", True), ("main_class=my.Service", False)])
def test_the_echo_services_in_java_are_not_said_to_do_the_same_work(
    options: str, is_built_in: bool
) -> None:
    java = runs(protocol="spaxos_java", system_version="1", protocol_options=options)
    assert ("20,000" in about("snapshot", java)) == is_built_in
    assert not about("snapshot", runs())


def test_the_window_of_an_external_system_is_stated_if_it_was_changed() -> None:
    assert "window = 17" in text_of(runs(protocol="jpaxos_java", system_version="1", window=17))


# --- Workload -----------------------------------------------------------------------------------


@pytest.mark.long
def test_request_and_reply_sizes_are_measured(tmp_path: Path) -> None:
    """In YCSB A, half of the requests have 7 bytes and half 107; half of the replies a record."""
    suite = tmp_path / "suite.toml"
    suite.write_text('[base]\nbackend = "simulation"\nnetwork_delay_ms = 1\nworkload = "ycsb-a"\n')
    settings = {"clients": 50, "kv_keys": 500, "warmup_s": 0.1, "duration_s": 0.1, "cooldown_s": 0}
    settings["client_groups"] = 1  # All share the header of a message.
    text = paxoscope.run(suite, out=tmp_path / "results", parallel=1, **settings).methods()
    found = re.search(r"requests averaged (\d+) bytes and replies (\d+) bytes", text)
    assert found
    headers = 12
    assert [*map(int, found.groups())] == pytest.approx([57 + headers, 501 + headers], rel=0.1)
    assert re.findall(r"(\w+) of 1,000 bytes", text) == ["records"]


def test_without_counters_no_size_is_made_up(tmp_path: Path) -> None:
    assert "averaged" not in methods_paragraph(ycsb("a"), NO_SUITE, PLAIN, tmp_path)


@pytest.mark.long
def test_the_mix_and_the_skew_match_the_settings() -> None:
    assert "50% reads and 50% updates" in about("YCSB A", ycsb("a"))
    assert "95% scans" in about("YCSB E", ycsb("e"))
    assert "0.99" in about("Zipf", ycsb("a"))
    assert "latest" in about("Zipf", ycsb("d"))
    assert "40% puts, 5% compare-and-sets and 5% deletes" in text_of(runs(service="kv"))
    changed = ycsb("a", kv_get_fraction=0.9, kv_zipf_skew=0.0)
    assert "90% reads and 10% updates" in about("variant of YCSB A", changed)
    assert "Zipf" not in text_of(changed)


@pytest.mark.long
def test_a_trace_has_neither_a_drawn_mix_nor_a_path() -> None:
    text = text_of(ycsb("a", kv_trace="/home/someone/cache.csv"))
    assert "cache.csv" in text
    assert not re.search("someone|% reads|Zipf|YCSB|1,000 bytes", text)


@pytest.mark.long
def test_the_mix_of_a_trace_is_stated_while_its_file_is_unchanged(tmp_path: Path) -> None:
    trace = tmp_path / "cache.csv"
    trace.write_text("operation,key,size\nput,a,9\nget,a,9\nget,a,9\nget,a,9\n")
    digests = digest_own_files(RunConfig(service="kv", kv_trace=str(trace)))
    replayed = runs(service="kv", kv_trace=str(trace), own_digests=digests)
    assert "75% reads and 25% puts" in about("cache.csv", replayed)
    trace.write_text("operation,key,size\nget,a,9\n")
    assert "% reads" not in text_of(replayed)


@pytest.mark.long
def test_clients_are_called_independent_only_on_modelled_hosts() -> None:
    assert "32 clients" in about("independent", runs(egress_mbit_s=10.0))
    assert not about("independent", runs())
    assert not about("independent", runs(egress_mbit_s=10.0, client_groups=1))
    assert about("independent", runs(), runs(egress_mbit_s=10.0)).startswith("In some runs")


def test_clients_of_older_results_are_not_called_independent() -> None:
    """They moved in lockstep, but are read with today's default of `client_groups`."""
    older = with_annotations(runs(egress_mbit_s=10.0, unanswered=float("nan")))
    assert "independent" not in text_of(older)


@pytest.mark.long
def test_a_lease_is_named_only_if_a_run_had_one() -> None:
    assert "lease" not in text_of(ycsb("b"), ycsb("b", reads_from="any_replica"))
    assert "lease" in text_of(ycsb("b"), ycsb("b", reads_from="leader"))
    assert "Reads" not in text_of(runs())


def test_an_open_loop_has_its_rate() -> None:
    assert "2,000 requests/s" in about("Poisson", runs(arrival_rate_rps=2000.0))
    assert "closed" not in text_of(runs(arrival_rate_rps=2000.0))


# --- Hosts --------------------------------------------------------------------------------------


def test_regions_have_their_places_and_round_trips() -> None:
    spread = runs(regions="aws-2020", network_delay_ms=0.1, client_actors=5, replicas=5)
    assert "21.1 to 204.4 ms" in about("Virginia, California, Oregon, Ireland and Tokyo", spread)
    assert "0.1 ms" not in text_of(spread)


def test_regions_without_hosts_and_clients_do_not_count() -> None:
    text = text_of(runs(regions="aws-2020"))
    assert "21.1 to 72.5 ms" in text
    assert "Tokyo" not in text


def test_a_round_trip_is_twice_the_delay() -> None:
    assert "10 ms" in about("round trip", runs(network_delay_ms=5.0))


@pytest.mark.long
def test_a_sentence_names_its_cases_unless_it_holds_for_all() -> None:
    limits = {"near": 10.0, "far": 10.0, "free": 0.0}
    each = [runs(case=case, egress_mbit_s=limit) for case, limit in limits.items()]
    assert re.findall("near|far|free", about("10 Mbit/s", *each)) == ["far", "near"]
    assert "case" not in text_of(*each[:2])


def test_a_setting_of_some_runs_is_not_claimed_for_all() -> None:
    assert about("killed", runs(), runs(faults="1 kill host leader")).startswith("In some runs")


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("backend", ["simulation", "ray"])
def test_disks_are_named_only_if_requests_are_written(backend: str) -> None:
    for crash_model in ("crash_stop", "epoch"):
        assert "disk" not in text_of(runs(backend=backend, crash_model=crash_model))
    text = about("disk", runs(backend=backend, crash_model="full"))
    assert text
    assert ("0 to 2 ms" in text) == (backend == "simulation")


@pytest.mark.long
def test_faults_are_described_with_the_timeouts() -> None:
    crash = runs(faults="3 kill host leader", suspect_timeout_ms=500.0)
    assert "3 s" in about("killed", crash)
    assert "500 ms" in about("suspecting", crash)
    assert "kill host" not in text_of(crash)
    assert "timeout" not in text_of(runs())


@pytest.mark.long
def test_a_cluster_is_not_taken_for_the_machine_that_started_the_runs() -> None:
    assert "The machine that started the runs had" in text_of(runs(nodes=3))
    assert "The machine had" in text_of(runs(nodes=1))


@pytest.mark.long
def test_a_simulation_is_called_one() -> None:
    assert "simulator" not in text_of(runs())
    assert "Ray" not in text_of(runs(backend="simulation"))
    assert re.search("Ray 2.60.0.* simulator", text_of(runs(), runs(backend="simulation")))


@pytest.mark.long
def test_a_simulation_without_a_modelled_cpu_claims_none() -> None:
    assert "not model" in about("CPU", runs(backend="simulation"))
    with_cpu = about("CPU", runs(backend="simulation", cpu_us_per_message=5.0))
    assert "5 µs" in with_cpu
    assert "not model" not in with_cpu


@pytest.mark.long
def test_only_real_time_is_slowed_down() -> None:
    assert "factor of 2 " in about("slowed", runs(dilation=2.0))
    assert not about("slowed", runs(dilation=2.0, backend="simulation"))
    assert about("slowed", runs(), runs(dilation=8.0)).startswith("Some runs")


def test_changed_settings_and_key_settings_are_listed() -> None:
    text = text_of(runs(ack_delay_ms=5.0))
    assert "window = 2, batch_bytes_max = 65,507 and ack_delay_ms = 5" in text


# --- Measurement --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("repeats", "expected"),
    [
        (1, "once, for 1 s after a warm-up of 2 s."),
        (3, "3 times, in random order"),
        (3, "their range"),
        (7, "95% confidence interval from order statistics"),
    ],
)
@pytest.mark.sampled(every=4)
def test_repeats_and_intervals_are_explained(repeats: int, expected: str) -> None:
    assert expected in text_of(runs_of(clients=(10,), repeats=repeats))


@pytest.mark.long
def test_the_stopping_rule_is_an_adaptation_of_one_for_a_mean() -> None:
    assert re.search("adapted.*for a mean", about("Chow and Robbins", runs(precision=50.0)))
    assert "in random order" not in text_of(runs(precision=50.0))


@pytest.mark.long
def test_statistical_methods_are_cited_exactly_if_they_were_used() -> None:
    def used(measured: pd.DataFrame) -> set[str]:
        return {*cited(with_annotations(measured), NO_SUITE)} & {"chow1965", "white1997"}

    steady = {"run_length": "as_needed", "window_start_s": 0.5, "window_s": 0.6, "revision": 3}
    assert used(runs()) == set()
    assert used(runs(precision=2.0)) == {"chow1965"}
    assert used(runs(precision=10.0, **steady)) == {"chow1965", "white1997"}
    assert used(runs_of(repeats=1).assign(precision=10.0, **steady)) == {"white1997"}
    assert used(runs(**steady | {"revision": 4})) == set()
    assert used(runs(run_length="as_needed")) == set(), "no run became steady"


@pytest.mark.long
def test_points_that_are_less_exact_than_asked_are_counted() -> None:
    assert "4 of 4" in about("wider", runs(precision=0.5))
    given = runs(precision=1, arrival_rate_rps=1.0)
    assert "1 of 4" in about("wider", given), "a given throughput does not count"


@pytest.mark.parametrize(
    "caveat", [{"overloaded": 1.0}, {"lower_bound_percentile": 50.0}, {"filling_share": 0.9}]
)
@pytest.mark.long
def test_points_without_a_reliable_interval_do_not_count_as_exact(caveat: dict) -> None:
    exact = runs(precision=50.0)
    assert not about("not reliable", exact)
    assert "4 of 8" in about("not reliable", exact, runs(precision=50.0, replicas=5, **caveat))
    assert not about("wider", runs(precision=0.5, **caveat)), "no point counts twice"


def test_failed_and_unsafe_runs_are_counted_apart() -> None:
    measured = failed(failed(runs(), 0, outcome="no quorum", safety=""), 1, safety="diverged")
    assert "1 of 12" in about("failed", measured)
    assert "1 of 12" in about("violating safety", measured)
