"""The design advice agrees with arithmetic, and does not depend on incidental choices."""

import random
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

import paxoscope
from experiments.cli.app import app
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.design import COMPUTED
from experiments.extras.advice.question import Question
from experiments.extras.advice.what_if import Quantity
from experiments.model.model_errors import Situation, built_in_validation
from tests.experiments.extras.advice.questions import computed

LINK_RPS = 1e9 / 8 / 2008
"""The request rate that fills a link, headers included."""


def test_the_computed_peaks_match_the_link_capacity() -> None:
    table = computed().table.set_index("design")
    links = table["peak_rps"] / LINK_RPS
    assert links["one leader"] == pytest.approx(1 / 4, rel=0.01)
    assert links["rotating owners"] == pytest.approx(1, rel=0.01)
    assert links["groups of three"] == pytest.approx(5 / 3, rel=0.01)
    assert table["crashes_tolerated"].tolist() == [2, 2, 2, 2, 2, 1]
    assert table["total_order"].tolist() == [True] * 4 + [False] * 2
    assert {*table["peak_source"]} == {"computed"}


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("needs", "recommended", "excluded"),
    [
        ({}, "shared dissemination", 0),
        ({"one_order": False}, "shared dissemination", 0),
        ({"one_order": False, "crashes": 1}, "groups of three", 0),
        ({"one_order": False, "crashes": 2}, "shared dissemination", 1),
        ({"one_order": True, "crashes": 1}, "shared dissemination", 2),
        ({"crashes": 3}, None, 6),
        ({"crashes": 3, "load_rps": 1000, "p99_ms": 5}, None, 6),
        ({"load_rps": "10k"}, "one leader", 0),
        ({"load_rps": 20_000, "cpu_us": 10}, "relays", 0),
        ({"load_rps": 20_000, "crashes": 1}, "3 replicas", 0),
        ({"load_rps": 52_000, "cpu_us": 12.7, "request_bytes": 2200}, "shared dissemination", 0),
        ({"regions": "aws-2020"}, "rotating owners", 0),
        ({"request_bytes": 16_000, "cpu_us": 10}, "relays", 0),
        ({"request_bytes": "200 kB"}, "relays", 0),
    ],
)
def test_the_recommendation_gives_up_only_what_the_user_does_not_need(
    needs: dict[str, Any], recommended: str | None, excluded: int
) -> None:
    advice = computed(**needs)
    assert (advice.recommended and advice.recommended.name) == recommended
    assert (advice.table["excluded"] != "").sum() == excluded
    text = {None: "7 hosts", "one leader": "your single leader"}
    assert text.get(recommended, recommended) in advice.sentence


def test_a_service_has_one_answer_and_one_folder_however_it_is_written() -> None:
    hosts = {"replicas": 7, "disk": "ssd", "regions": "aws-2020"}
    assert Question.of({}, hosts) == Question.of(hosts, {})
    spelt_out = hosts | {"link_mbit_s": "1 Gb/s", "request_bytes": "1 kB", "crashes": 2}
    assert Question.of(spelt_out, {}).folder_name == Question.of(hosts, {}).folder_name
    assert Question.of(hosts, {}).query == "?replicas=7&disk=ssd&regions=aws-2020"


def cells_of_row(advice: Advice, row: int) -> set[str]:
    return {cell for table in advice.tables() for cell in table.rows[row]}


@pytest.mark.parametrize("replicas", [3, 5, 9])
def test_the_settings_say_how_many_copies_a_leader_with_relays_sends(replicas: int) -> None:
    advice = computed(replicas=replicas, request_bytes=16_000)
    _, settings = advice.tables()
    groups = int(settings.rows[1][settings.headings.index("relay groups")])
    assert advice.designs[1].peak_rps == pytest.approx(1e9 / 8 / 16_000 / groups, rel=0.02)


def test_follower_wait_is_shown_although_large_requests_take_as_long() -> None:
    advice = computed()
    advice.designs[1] = replace(advice.designs[1], latency_ms=300.0, follower_wait_s=0.2)
    assert "0.2" in cells_of_row(advice, 1)


def test_a_bound_stays_a_bound_in_the_table_and_in_the_sentence() -> None:
    advice = computed()
    leader, _, shared, *_ = advice.designs
    advice.designs[0] = replace(
        leader, simulated_rps=15_000.0, simulated_limit="disk of every host"
    )
    advice.designs[2] = replace(
        shared,
        simulated_rps=45_000.0,
        simulated_limit="window",
        is_lower_bound=True,
        leader_wait_s=2.0,
        follower_wait_s=1.3,
        cut_short=("follower_wait_s",),
    )
    assert advice.table["gain_bound"].tolist()[:3] == ["exact", "exact", "at least"]
    assert {"≥45,000", "≥3.0x", "≥1.3"} <= cells_of_row(advice, 2)
    assert set(advice.rows()[2]) - {""} <= cells_of_row(advice, 2)
    assert "at least 3 times" in advice.sentence
    assert "whose disk is" in advice.sentence
    assert "at least 2 s" in advice.details[0]


def test_one_leader_is_kept_if_every_host_must_execute_slow_requests() -> None:
    assert computed({"cpu_us_per_executed_request": 500}).recommended.name == "one leader"


@pytest.mark.sampled(every=7)
@pytest.mark.parametrize("seed", range(20))
def test_noise_of_the_simulations_does_not_change_the_recommendation(seed: int) -> None:
    rng = random.Random(seed)
    hosts = {"replicas": rng.choice([3, 5, 7]), "request_bytes": round(100 * 160 ** rng.random())}
    advice = computed(**hosts)
    noisy = [
        replace(e, simulated_rps=e.computed_rps * rng.uniform(0.9, 1.1)) for e in advice.designs
    ]
    assert replace(advice, designs=noisy).recommended.name == advice.recommended.name


def test_a_simulation_that_refutes_a_peak_changes_the_recommendation() -> None:
    advice = computed()
    advice.designs[2] = replace(advice.designs[2], simulated_rps=20_000.0)
    assert advice.recommended.name == "rotating owners"


def test_a_design_that_lacks_a_setting_is_left_out_with_its_reason() -> None:
    advice = computed({"service": "kv", "reads_from": "leader"})
    assert "rotating owners" not in {*advice.table["design"]}
    assert any("rotating owners" in each and "reads_from" in each for each in advice.remarks)


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("hosts", "remedy"),
    [
        ({"load_rps": 9_000_000}, None),
        ({"load_rps": 80_000}, Quantity.LINK),
        ({"load_rps": 250_000, "request_bytes": 20}, Quantity.CORES),
        (
            {"load_rps": 28_000, "link_mbit_s": 10_000, "request_bytes": 4000}
            | {"disk": "cloud-volume"},
            Quantity.DISK,
        ),
    ],
)
def test_nothing_is_recommended_if_no_design_is_clearly_enough(
    hosts: dict[str, Any], remedy: Quantity | None
) -> None:
    advice = computed(**hosts)
    assert advice.recommended is None
    assert not advice.table["is_recommended"].any()
    assert f"{hosts['load_rps']:,}" in advice.sentence
    assert next((found.quantity for found in advice.remedies), None) == remedy


@pytest.mark.long
def test_a_recommended_design_serves_the_load_and_its_speedup_exceeds_the_model_error() -> None:
    errors = built_in_validation().peak_errors()
    error = max(errors[Situation.LINK].highest, errors[Situation.CPU].highest)
    draw = random.Random(70)
    for _ in range(40):
        load_rps = draw.choice([None, round(10 ** draw.uniform(3, 5.5))])
        advice = computed(
            replicas=draw.choice([3, 5, 7]),
            link_mbit_s=draw.choice([100, 1000, 10_000]),
            request_bytes=draw.choice([100, 1000, 4000]),
            disk=draw.choice([None, "ssd", "cloud-volume"]),
            load_rps=load_rps,
        )
        chosen, leader = advice.recommended, advice.designs[0]
        assert chosen or load_rps
        if chosen:
            assert chosen.peak_rps >= (load_rps or 0)
            assert chosen is leader or chosen.peak_rps > (1 + error) * leader.peak_rps


@pytest.mark.parametrize(
    ("options", "named"),
    [
        ("--replicas 4", "odd"),
        ("--replicas 1", "--replicas"),
        ("--link fast", "--link"),
        ("--link 0", "--link"),
        ("--link 1GBps", "Gbit/s"),
        ("--request 2kg", "kB"),
        ("--disk floppy", "ssd"),
        ("--p99 0", "--p99"),
        ("--p99 2h", " ms"),
        ("--load 0", "--load"),
        ("--cpu 5 --set cpu_us_per_client_request=6", "--cpu"),
        ("--p99 5kB", "ms"),
        ("--cores 0.5", "--cores"),
        ("--execution soon", "--execution"),
        ("--delay 0", "--delay"),
        ("--set hosts_down=1", "hosts_down"),
        ("--set protocol=raft", "protocol"),
        ("--set window=[1,2]", "one value"),
        ("--profile none", "profile"),
    ],
)
def test_bad_input_gets_one_line(options: str, named: str, tmp_path: Path) -> None:
    result = CliRunner().invoke(app, ["advise", *options.split(), "--out", str(tmp_path / "out")])
    assert (result.exit_code, result.output.count("\n")) == (2, 1)
    assert named in result.output
    assert not (tmp_path / "out").exists()


@pytest.mark.system
def test_the_command_and_the_function_confirm_the_computed_table(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("RAY_ADDRESS", "127.0.0.1:0")  # Advice never uses a cluster.
    options = "--link", "100Mbit", "--request", "8 kB", "--one-order", "--out", str(tmp_path)
    result = CliRunner().invoke(app, ["advise", *options])
    assert result.exit_code == 0, result.output
    first, _, simulated = result.output.rpartition("modelled hosts")
    assert (COMPUTED in first, COMPUTED in simulated) == (True, False)
    runs = len(paxoscope.runs(tmp_path))
    advice = paxoscope.advise(link_mbit_s=100, request_bytes=8000, one_order=True, out=tmp_path)
    assert advice
    assert advice.sentence in simulated
    printed_rows = [line.split() for line in simulated.splitlines()]
    for table in advice.tables():
        assert all(" ".join(row).split() in printed_rows for row in table.rows), "a row has wrapped"
    table = advice.table.set_index("design")
    assert table["peak_rps"].tolist() == pytest.approx(table["computed_rps"].tolist(), rel=0.06)
    assert table["leader_wait_s"].between(0.8, 1.3).all()
    waits_s = table["follower_wait_s"]
    assert waits_s["one leader"] < 0.01
    assert waits_s["rotating owners"] > 0.8
    results = paxoscope.load(tmp_path)
    assert (len(results.runs), results.findings.sentence) == (runs, advice.sentence)
    report = (tmp_path / "report.html").read_text()
    assert all(f">{each.peak}<" in report for each in advice.designs)


@pytest.mark.long
def test_an_engineer_with_a_load_and_a_latency_is_told_to_move_the_leader(tmp_path: Path) -> None:
    """From Sao Paulo, Ireland takes 180.6 + 135.9 ms. From Singapore, Canada takes 206 + 78.6."""
    need = {"load_rps": 300, "p99_ms": 305, "crashes": 0}
    advice = paxoscope.advise(replicas=5, link_mbit_s=20, regions="aws-2021", out=tmp_path, **need)
    assert advice
    table = advice.table.set_index("design")
    assert advice.recommended.name == "leader in canada"
    assert advice.recommended.settings.keys() == {"regions"}
    assert table["p99_ms"]["one leader"] == pytest.approx(180.6 + 135.9, rel=0.06)
    assert table["p99_ms"]["leader in canada"] == pytest.approx(206 + 78.6, rel=0.06)
    assert table["follower_wait_s"]["rotating owners"] > 3, "longer than the first run lasted"
    assert not table[["leader_wait_is_lower_bound", "follower_wait_is_lower_bound"]].any(axis=None)

    runs = paxoscope.runs(tmp_path)
    of_baseline = runs[runs["case"].str.startswith("one leader") & (runs["peak_role"] != "trial")]
    assert len(of_baseline) == 5
    assert (of_baseline[["window", "batch_bytes_max", "batch_delay_ms"]].nunique() == 1).all()
    assert of_baseline["window"].iloc[0] == table["window"]["one leader"]
    assert "your target" in (tmp_path / "report.html").read_text()
