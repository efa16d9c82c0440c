"""Each pair of features meets in one of these small simulated suites, and all outputs are sound."""

import io
import re
from collections.abc import Iterator
from functools import cache
from html import unescape
from itertools import combinations, islice, product
from pathlib import Path

import pandas as pd
import pytest
import tomli_w
from allpairspy import AllPairs

import paxoscope
from actors.notation.formatting import format_three_digits
from dashboards.app.pages.runs import table as runs_page
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export import document, images
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.runner.events import Started
from experiments.runner.simulated import window_pilots
from experiments.runner.simulated.simulated_backend import _simulate
from experiments.schema.variants import Variant
from experiments.storage import store
from experiments.text.headline import headline_of
from tests.properties.drawn import REGIONS, is_possible
from tests.support.fake_backend import FakeBackend, use_fake_backends
from tests.support.simulated import measure

HOSTS = {"backend": "simulation", "network_delay_ms": 2, "request_bytes": 2000}
BRIEF = {"warmup_s": 1, "duration_s": 2}
LINKS = {"egress_mbit_s": 10, "ingress_mbit_s": 10}
FASTER_LINKS = {"egress_mbit_s": 13, "ingress_mbit_s": 13}
CPU = {"cpu_us_per_client_request": 2000, "cpu_us_per_executed_request": 500}

LOADS = {
    "auto": ({"load": "auto"}, {}),
    "given rate": ({"load": "auto"}, {"arrival_rate_rps": 60}),
    "peak": ({"peak": True, "loads_below_peak": 1}, {}),
    "clients": ({}, {"clients": 12}),
}
AXES = {"no axis": 0, "one axis": 1, "two axes": 2}
REPEATS = {"once": 1, "twice": 2}
SETTINGS = [
    {name: {"protocol": name} for name in ("jpaxos", "spaxos", "raft", "mencius")},
    {
        "null": {},
        "kv": {"service": "kv", "kv_keys": 30},
        "ycsb": {"workload": "ycsb-b", "kv_keys": 300},
    },
    {"no disk": {}, "disk": {"disk": "cloud-volume", "crash_model": "full"}},
    {"all up": {}, "slow": {"slow_hosts": "2 link 50%"}, "down": {"hosts_down": "2"}},
    {"lan": {}, "regions": {"regions": REGIONS, "client_actors": 3}},
    {"one log": {}, "groups": {"groups": 0}},
    {"even": {}, "hot": {"hot_host_fraction": 0.7}},
    {"no cpu": {}, "one core": CPU, "two cores": CPU | {"modelled_cores": 2}},
]

UNLOADED_MULTIPLE_MAX = 4


def features(names) -> dict:
    """Return the settings that the first few of the `SETTINGS` choose."""
    chosen = (options[name] for options, name in zip(SETTINGS, names, strict=False))
    return HOSTS | LINKS | BRIEF | {key: value for each in chosen for key, value in each.items()}


FACTORS = [list(each) for each in (*SETTINGS, LOADS, AXES, REPEATS)]
PAIRS = [pair for factors in combinations(FACTORS, 2) for pair in product(*factors)]


def can_run(names: list[str]) -> bool:
    return _can_run(*names[: len(SETTINGS)])


@cache
def _can_run(*names: str) -> bool:
    return is_possible(features(names))


def covering_set() -> list[list[str]]:
    """Return suites with all possible pairs. The library may miss a few, which get their own."""
    suites = list(AllPairs(FACTORS, can_run))
    for pair in PAIRS:
        if not any({*pair} <= {*names} for names in suites):
            with_pair = [[name for name in each if name in pair] or each for each in FACTORS]
            suites += islice(AllPairs(with_pair, can_run), 1)
    return suites


def test_each_possible_pair_is_covered() -> None:
    covered = {pair for names in covering_set() for pair in combinations(names, 2)}
    assert {*PAIRS} - covered == {("spaxos", "groups"), ("mencius", "groups")}


class CachedSimulator(FakeBackend):
    """Simulates in this process, and each run only once for all folders of a test."""

    def __init__(self, ended: dict) -> None:
        super().__init__()
        self._ended = ended

    def run_all(self, runs) -> Iterator:
        for run in runs:
            if run.run_id not in self._ended:
                self._ended[run.run_id] = _simulate(run)
            yield Started(run)
            yield self._ended[run.run_id]


def run(folder: Path, suite: dict, **settings) -> paxoscope.Results:
    file = folder.with_name("pairs.toml")
    file.write_text(tomli_w.dumps(suite))
    return paxoscope.run(file, out=folder, **settings)


@pytest.mark.sampled(every=16)
@pytest.mark.parametrize("names", covering_set(), ids=", ".join)
def test_features_combine(names, tmp_path, monkeypatch) -> None:
    ended = {}
    monkeypatch.setattr(window_pilots, "BUDGET_S_MIN", 0.0)  # They would outlast these brief runs.
    use_fake_backends(lambda _: CachedSimulator(ended))
    monkeypatch.setattr(images, "render", lambda *_: {})  # It needs a browser. Layouts still run.
    *_, load, axes, repeats = names
    top_level, of_load = LOADS[load]
    base = features(names) | of_load
    suite = top_level | {"repeats": REPEATS[repeats], "base": base}
    protocols = [base["protocol"], "raft" if base["protocol"] == "jpaxos" else "jpaxos"]
    varied = dict([("request_bytes", [2000, 3000]), ("protocol", protocols)][: AXES[axes]])
    with_axes = suite | {"axes": varied, "base": _without(base, varied)}

    results = run(tmp_path / "new", with_axes)
    assert results, results.failures[["outcome", "safety"]]
    assert_outputs_agree(results)
    assert_loads_are_sustained(results)
    if "load" in top_level:
        assert_reference_rate_is_light(results, features(names))
        if "regions" in base:
            assert "peak" not in str(results.figure("latency_by_region").layout.meta["notes"])

    first = run(tmp_path / "extended", suite) if varied else results
    faster = run(tmp_path / "faster", suite, **FASTER_LINKS)
    comparison = paxoscope.compare(first, faster)
    assert "worse" not in {*comparison.points["verdict"]}, comparison
    if varied:
        extended = run(tmp_path / "extended", with_axes)
        expected = results.table(by_load=True)
        for same in (extended, paxoscope.load(extended.folder)):
            table = same.table(by_load=True)
            if load == "auto":
                table = without_kept_curve(table, expected, first.table(by_load=True))
            pd.testing.assert_frame_equal(table, expected)
            assert same.findings.sentence == results.findings.sentence
            assert same.figures == results.figures


def without_kept_curve(
    table: pd.DataFrame, expected: pd.DataFrame, of_first: pd.DataFrame
) -> pd.DataFrame:
    """Assert that an extended sweep has kept the curve of its single first point, and remove it.

    The runs of that curve may add a note about the whole sweep, which all rows then share.
    """
    rate = "arrival_rate_rps"
    assert {*table[rate]} == {*expected[rate], *of_first[rate]}
    table = table[table[rate].isin(expected[rate])].reset_index(drop=True)
    notes = [each.split("; ") for each in table["notes"]]
    added = set.intersection(*map(set, notes)) - {*"; ".join(expected["notes"]).split("; ")}
    return table.assign(notes=["; ".join(x for x in each if x not in added) for each in notes])


def _without(settings: dict, keys) -> dict:
    return {key: value for key, value in settings.items() if key not in keys}


def assert_outputs_agree(results: paxoscope.Results) -> None:
    terminal = " ".join(repr(results).split())
    html = results.report().read_text()
    report = unescape(re.sub(r"(?s)<script.*?</script>|</?span[^>]*>", "", html))
    index, folders = ResultIndex(results.folder.parent), [results.folder.name]
    rows = runs_page.table_rows(index, folders)
    columns = runs_page.columns(index, RunsState(tuple(folders)))
    csv = pd.read_csv(io.StringIO(runs_page.as_text(rows, columns, "csv")))
    compared = paxoscope.compare(results, results)
    document.write(results.folder, results.folder / "paper", images.COLUMN_CM)
    paper = (results.folder / "paper" / document.LATEX_FILE).read_text()
    unit_rps = 1e3 if "(k requests/s)" in paper else 1
    in_paper = [unit_rps * float(cell) for cell in re.findall(r"& (?:\\\w+ )?([\d.]+) ", paper)]
    assert compared
    assert results.methods()
    assert all(results.figure(name).data for name in results.figures)
    sweep = Sweep(results.runs, SweepContext.read(results.folder), results.folder)
    answer = headline_of(sweep, sweep.table()).answer
    assert answer in terminal
    assert answer in report.replace("\N{WORD JOINER}", "")  # It keeps an interval on one line.
    for rate_rps in results.table()["throughput_rps"]:
        near = pytest.approx(rate_rps, rel=1e-3)
        assert near in [row["throughput_rps"] for row in rows]
        assert near in csv["Requests/s"].tolist()
        assert near in compared.points["throughput_rps_b"].tolist()
        text = format_three_digits(rate_rps)
        assert text in report
        assert pytest.approx(rate_rps, rel=5e-3) in in_paper, "to three digits"
        assert text in terminal


def assert_loads_are_sustained(results: paxoscope.Results) -> None:
    """Check the offered rates, and Little's law against the requests in flight."""
    timeline = store.measurements("timeline", results.folder, results.runs["run_id"].tolist())
    for run in results.runs.itertuples():
        in_flight = 1e-3 * run.throughput_rps * run.latency_ms_mean
        if run.arrival_rate_rps:
            assert not run.overloaded
            noise = 4 / (run.arrival_rate_rps * run.duration_s) ** 0.5  # Of Poisson arrivals.
            assert run.throughput_rps == pytest.approx(run.arrival_rate_rps, rel=noise)
            start_s = run.window_start_s if run.window_start_s > 0 else run.warmup_s
            bins = timeline[(timeline["run_id"] == run.run_id) & (timeline["time_s"] > start_s)]
            sampled = (bins["outstanding"] + bins["waiting"]).sum() / bins["bin"].nunique()
            assert in_flight == pytest.approx(sampled, abs=0.1 * sampled + sampled**0.5 + 0.2)
        else:
            assert in_flight == pytest.approx(run.clients, rel=0.2)


def assert_reference_rate_is_light(results: paxoscope.Results, settings: dict) -> None:
    """Compare with the latency of three clients, which hardly queue."""
    for row in results.table().to_dict("records"):
        varied = {key: row[key] for key in ("request_bytes",) if key in row}
        varied["protocol"] = Variant.named(row["protocol"]).protocol
        unloaded = measure(**settings | varied | {"clients": 3, "warmup_s": 3, "duration_s": 1})
        assert row["latency_ms_p50"] <= UNLOADED_MULTIPLE_MAX * unloaded["latency_ms_p50"]
