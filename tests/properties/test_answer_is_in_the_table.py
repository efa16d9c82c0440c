"""The answer line is parsed back. Its numbers, directions and names match the table.

The reader knows only the text of the line and the public DataFrame.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.marks import most_serious
from experiments.analysis.comparison_table.question import Question
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.headline import headline_of
from tests.properties.drawn import Draw, stored
from tests.support.sweeps import analysed, speedup_by_hosts, sweep_of, without_noise

PROTOCOLS = {"JPaxos": "jpaxos", "S-Paxos": "spaxos", "Raft": "raft"}
MEASURES = {
    "throughput": "throughput_rps",
    "median latency": "latency_ms_p50",
    "mean latency": "latency_ms_mean",
    "p99": "latency_ms_p99",
    "downtime": "unavailability_s",
}
AXES: dict[str, tuple[list[Any], str]] = {
    "replicas": ([3, 5, 7, 9], "host"),
    "window": ([1, 2, 4, 16], "window"),
    "network_delay_ms": ([10.0, 20.0, 40.0, 80.0], "delay"),
    "clients": ([4, 8, 16, 32], "client"),
    "case": (["disk", "memory", "tape"], "disk|memory|tape"),
}
"""The values of some settings, and the words that name each setting."""

SWEEPS = 25

_WHO = "|".join(PROTOCOLS)
_WHAT = "|".join(MEASURES)
_NUMBER = r"(?:[≥≤≈] )?[+\N{MINUS SIGN}]?[\d,]*\d(?:\.\d+)?(?:\N{MULTIPLICATION SIGN}| m?s)?"
_END = rf"({_NUMBER})(?: \((.*?)\))?"
_VALUES = rf"(?:inconclusive: )?({_NUMBER}) vs\. ({_NUMBER})(?: requests/s)?"
_EVIDENCE = rf" \({_VALUES}(?:; 95% CI [^)]*)?\)|; {_VALUES}"
_SIGNS = {"at least ": "≥ ", "at most ": "≤ ", "about ": "≈ "}
_RANGE = (
    rf"(?:\D*(\d+) .*combinations.?, )?({_WHO}) (?:reaches|has) (?:between )?{_END}"
    rf"(?: and {_END})? the (?:throughput|mean latency) of ({_WHO}) at \d+ clients"
)


class Reader:
    """Asserts that each form of a line holds for the rows of a table."""

    def __init__(self, table: pd.DataFrame, by_load: pd.DataFrame, question: Question) -> None:
        self.table, self.by_load, self.question = table, by_load, question
        self.subject, self.measure = question.subject, question.measure
        self.baseline = table["protocol"][0]

    def read(self, line: str) -> str:
        """Check a line, and return the name of its form."""
        assert not set(line) & set("≥≤≈?†")
        for words, sign in _SIGNS.items():
            line = line.replace(words, sign)
        if line.endswith(" Nothing is saturated."):
            assert set(self.by_load["limited_by"]) == {"clients"}
            line, self.measure = line.removesuffix(" Nothing is saturated."), "latency_ms_mean"
        line = line.replace("\N{NO-BREAK SPACE}", " ").removesuffix(".")
        line, _, alternative = self.without_evidence(line).partition("; ")
        if match := re.fullmatch(_RANGE, line):
            self.range(*match.groups(""))
            return "range"
        while opening := re.match(r"(?:[Ww]ith|On) ([^,]*), ", line):
            (key,) = (key for key, (_, words) in AXES.items() if re.search(words, opening[1]))
            self.by_load = self.by_load[self.by_load[key] == value_in(opening[1], key)]
            self.table = (
                self.by_load
                if key == "clients"
                else self.table[self.table[key].isin(self.by_load[key])]
            )
            line = line[opening.end() :]
        forms: dict[str, Callable[..., None]] = {
            rf"({_WHO}) (?:reaches|has) ({_NUMBER}) the ({_WHAT}) of ({_WHO})([^,]*), and "
            r"(?:(?:leads|trails) from|(?:overtakes it|falls behind) between (.*) and) (.*)": (
                self.crossover
            ),
            rf"({_WHO}) has a capacity of ({_NUMBER}) requests/s(.*)": self.capacity,
            rf"({_WHO}) (?:reaches|has) ({_NUMBER}) the ({_WHAT}) of ({_WHO})([^,]*)"
            rf"(?:, and ({_NUMBER}) (.*))?": self.gain,
            rf"({_WHO}) leads(?: in ({_WHAT}))? (?:up to (.*), and (.*) )?from (.*)": self.lead,
            rf"({_WHO}) needs only (.*) for its \w+ ({_WHAT}), ({_NUMBER}).*": self.enough,
            r"[Gg]oing from (.*?) to (.*?) (gives|raises|changes) (.*)": self.cost,
        }
        ((check, match),) = [(f, m) for form, f in forms.items() if (m := re.fullmatch(form, line))]
        check(*match.groups(""))
        assert bool(alternative) <= (len(self.table) == 3)
        if alternative:
            self.alternative(alternative, match)
        return check.__name__

    def without_evidence(self, line: str) -> str:
        """Check the two values that follow each inconclusive ratio, and remove them."""
        pairs = [[*filter(None, each)] for each in re.findall(_EVIDENCE, line)]
        assert len(pairs) >= line.count("inconclusive")
        values = self.by_load[list(MEASURES.values())].stack().dropna()
        for text in (text for pair in pairs for text in pair):
            assert any(shows(text.lstrip("≥≤≈ "), value) for value in values)
        return re.sub(_EVIDENCE, "", line)

    def alternative(self, clause: str, named: re.Match[str]) -> None:
        """Check the clause about the third row, whose measure and base the form has named."""
        if cost := re.fullmatch(rf"going to (.*) gives ({_NUMBER})", clause):
            (what,) = re.findall(f"the ({_WHAT})", named[4])
            self.cost(named[1], cost[1], named[3], f"{cost[2]} the {what}")
        else:
            who, _, times = clause.split(" ", 2)
            self.gain(who, times, named[3], named[4], "")

    def gain(self, who: str, times: str, what: str, base: str, at: str, *other_end: str) -> None:
        assert (MEASURES[what], PROTOCOLS[base]) == (self.measure, self.baseline)
        assert not self.subject or re.search(AXES[self.subject][1], at)
        ends = filter(any, [(times, at), other_end])
        stated = {self.ratio(who, base, text, place) for text, place in ends}
        assert {*self.curve(who)["vs_protocol_direction"]} & {"better", "worse"} <= stated

    def ratio(self, who: str, base: str, text: str, place: str) -> str:
        """Check a ratio and the word before it, and return its direction."""
        row = self.row(who, place)
        assert_shows(text, row[self.measure] / self.row(base, place)[self.measure])
        marks = row["vs_protocol_marks"]  # A tag may stand in for the dagger.
        if self.measure == self.question.measure:
            signs = (most_serious(each) for each in (marks, marks.strip("†")))
            assert "".join(marks_of(text)) in (re.sub("[?†]", "≈", each) for each in signs)
        return str(row["vs_protocol_direction"])

    def crossover(self, who: str, times: str, what: str, base: str, *places: str) -> None:
        at, reversed_at, since = places
        assert (MEASURES[what], PROTOCOLS[base]) == (self.measure, self.baseline)
        directions = self.curve(who).set_index("clients")["vs_protocol_direction"]
        assert value_in(at, "clients") == directions.index.max()
        direction = self.ratio(who, base, times, at)
        is_since = directions.index >= value_in(since, "clients")
        assert set(directions[is_since]) == {direction} != {directions[~is_since].iloc[-1]}
        opposite = directions[directions == {"better": "worse", "worse": "better"}[direction]]
        assert [*opposite.index[-1:]] == [
            value_in(each, "clients") for each in [reversed_at] if each
        ]

    def capacity(self, who: str, rate: str, _: str) -> None:
        rows = self.by_load[self.by_load["protocol"] == PROTOCOLS[who]]
        highest = rows[rows["throughput_rps"] >= rows["throughput_rps"].max() / 1.02]
        limits = {row.limited_by for row in highest.itertuples() if shows(rate, row.throughput_rps)}
        assert ("≥" in rate) in {limit == "clients" for limit in limits}

    def range(self, cells: str, who: str, *rest: str) -> None:
        low, low_place, high, high_place, base = rest
        assert PROTOCOLS[base] == self.baseline
        are_bounds = [
            self.curve(each)["throughput_rps_marks"].str.contains("≥") for each in (who, base)
        ]
        is_latency = self.measure != "throughput_rps"
        rows = self.curve(who)[~(are_bounds[0].to_numpy() & are_bounds[1].to_numpy())]
        assert len(rows) == int(cells or len(self.curve(who)))
        ratios = 1 / rows["vs_protocol"] if is_latency else rows["vs_protocol"]
        for text, place, end in ((low, low_place, "idxmin"), (high or low, high_place, "idxmax")):
            row = rows.loc[ratios.agg(end)]
            assert_shows(text, ratios.loc[row.name])
            for phrase in filter(None, place.split(", ")):
                (key,) = (key for key, (_, words) in AXES.items() if re.search(words, phrase))
                assert row[key] == value_in(phrase, key)

    def lead(self, who: str, what: str, until: str, then: str, since: str) -> None:
        assert MEASURES[what or "throughput"] == self.measure
        assert re.search(AXES[self.subject][1], until or since)
        others = self.table[self.table["protocol"] != self.baseline]
        for _, row in others.iterrows():
            leaders = {"better": row["protocol"], "worse": self.baseline}
            leader = leaders.get(row["vs_protocol_direction"])
            if row[self.subject] >= value_in(since, self.subject):
                assert leader == PROTOCOLS.get(then or who)
            elif until and row[self.subject] <= value_in(until, self.subject):
                assert leader == PROTOCOLS[who]
            else:
                assert leader is None

    def enough(self, who: str, needed: str, what: str, number: str) -> None:
        assert MEASURES[what] == self.measure
        assert re.search(AXES[self.subject][1], needed)
        curve, row = self.curve(who), self.row(who, needed)
        assert_shows(number, row[self.measure])
        best = curve[self.measure].agg("max" if what == "throughput" else "min")
        is_near = (curve[self.measure] / best).between(1 / 1.1, 1.1)
        assert list(is_near) == list(curve[self.subject] >= row[self.subject])

    def cost(self, first: str, other: str, verb: str, changes: str) -> None:
        assert re.search(AXES[self.subject][1], first)
        assert value_in(first, self.subject) == self.table[self.subject].iloc[0]
        (what,) = re.findall(f"the ({_WHAT})", changes)
        measure = MEASURES[what]
        names = [name for name, key in PROTOCOLS.items() if key in set(self.table["protocol"])]
        named = re.findall(f"for ({_WHO})", changes) or names
        assert sorted(named) == sorted(names)
        for who, text in zip(named, re.findall(rf"(?<![\w.]){_NUMBER}", changes), strict=True):
            before, after = (self.row(who, each)[measure] for each in (first, other))
            assert_shows(text, after / before if verb == "gives" else after - before)

    def curve(self, who: str) -> pd.DataFrame:
        return self.table[self.table["protocol"] == PROTOCOLS[who]]

    def row(self, who: str, place: str) -> pd.Series[Any]:
        rows = self.curve(who)
        if self.subject:
            rows = rows[rows[self.subject] == value_in(place, self.subject)]
        assert len(rows) == 1
        return rows.iloc[0]


def value_in(words: str, key: str) -> Any:
    return words.rpartition(" ")[2] if key == "case" else float(re.findall(r"[\d.]+", words)[0])


def marks_of(text: str) -> set[str]:
    return set(text) & set("≥≤≈")


def assert_shows(text: str, value: float) -> None:
    assert shows(text, value), (text, value)


def shows(text: str, value: float) -> bool:
    """Return whether a text is a value, rounded to its last digit, or to two or three digits."""
    plain = text.replace("\N{MINUS SIGN}", "-").replace(",", "")
    digits = re.findall(r"-?[\d.]+", plain)[0]
    whole, _, decimals = digits.lstrip("-").partition(".")
    significant = 2 if "\N{MULTIPLICATION SIGN}" in text else 3
    last_place = -len(decimals) if decimals else max(len(whole) - significant, 0)
    excess = (float(digits) - value) / 10.0**last_place
    if significant == 2 and text[0] in "≥≤":  # It is rounded to its safe side.
        excess += 0.5 if text[0] == "≥" else -0.5
    return abs(excess) <= 0.501


def drawn_axes(draw: Draw, values_max: int) -> dict[str, list[Any]]:
    keys = draw.sample(sorted(AXES), draw.choice((0, 1, 1, 1, 1, 2)))
    axes = {key: AXES[key][0][: draw.randint(2, values_max)] for key in keys}
    return {"protocol": draw.sample([*PROTOCOLS.values()], draw.choice((1, 2, 2, 2, 3))), **axes}


def drawn_sweep(draw: Draw) -> Sweep:
    """Return a sweep whose curves rise or fall to a plateau. Some points have no peak."""
    axes = drawn_axes(draw, 4)
    slopes = {(name, key): draw.choice((0.5, 1, 2)) for name in axes["protocol"] for key in axes}
    levels = {name: draw.choice((1, 1, draw.between(0.2, 5))) for name in axes["protocol"]}
    knee = draw.randint(1, 3)

    def results(protocol: str, **settings: Any) -> dict[str, Any]:
        size = levels[protocol] * draw.uniform(0.99, 1.01)
        for key, value in settings.items():
            size *= slopes[protocol, key] ** min(axes[key].index(value), knee)
        latencies = {
            "latency_ms_mean": 4 / size,
            "latency_ms_p50": 3 / size,
            "latency_ms_p99": 7 / size,
        }
        limit = "clients" if draw.chance(0.1) else "CPU"
        others = {"unavailability_s": 0.4 / size, "limited_by": limit, "busiest_share": 0.6}
        return {"throughput_rps": 4321 * size, **latencies, **others}

    runs = sweep_of(results, **axes).assign(faults=draw.choice(("", "", "", "1 kill host 0")))
    return Sweep(runs if draw.chance(0.2) else without_noise(runs), NO_SUITE)


def reader_of(table: ComparisonTable) -> Reader:
    return Reader(as_frame(table), as_frame(table, by_load=True), table.question)


def form_of(sweep: Sweep, measure: str = "") -> str:
    table = sweep.table(measure=measure)
    line = headline_of(sweep, table).answer
    try:
        return line and reader_of(table).read(line)
    except (AssertionError, ValueError) as error:
        error.add_note(line)
        raise


@pytest.mark.system
def test_every_form_of_an_answer_is_in_its_table(draw: Draw) -> None:
    measures = ("", "", "", "latency_ms_p99")
    forms = {form_of(drawn_sweep(draw), draw.choice(measures)) for _ in range(SWEEPS)}
    assert forms - {""}, "some sweep has an answer"


@pytest.mark.system
def test_the_answer_of_a_simulated_sweep_is_in_its_table(draw: Draw, tmp_path: Path) -> None:
    axes = drawn_axes(draw, 2)
    cases = {name: {"request_bytes": 1000 * n} for n, name in enumerate(axes.pop("case", []), 1)}
    base = {"egress_mbit_s": 5, "request_bytes": 4000, "clients": 12, "network_delay_ms": 10}
    base = {key: value for key, value in base.items() if key not in axes}
    _, results = stored(
        tmp_path, base | {"warmup_s": 0.3, "duration_s": 1.5}, axes=axes, cases=cases
    )
    sweep = Sweep.read(results.folder)
    if form_of(sweep):
        reader = Reader(results.table(), results.table(by_load=True), sweep.table().question)
        reader.read(results.findings.sentence)


def by_window(**rates: list[float]) -> Sweep:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": rates[protocol][window - 1]}

    return analysed(results, protocol=list(rates), window=[1, 2, 3])


def by_clients(**rates: list[float]) -> Sweep:
    def results(protocol: str, clients: int) -> dict[str, Any]:
        return {"throughput_rps": rates[protocol][clients - 4]}

    return analysed(results, protocol=list(rates), clients=[4, 5, 6])


@pytest.mark.parametrize(
    ("sweep", "form", "right", "wrong"),
    [
        (analysed(speedup_by_hosts, replicas=[3, 5]), "gain", "S-Paxos", "JPaxos"),
        (analysed(speedup_by_hosts, replicas=[3, 5]), "gain", "4.0", "4.1"),
        (by_window(jpaxos=[2.0, 2.0, 2.0], spaxos=[3.0, 3.0, 1.0]), "lead", "S-Paxos", "JPaxos"),
        (by_window(jpaxos=[2.0, 2.0, 2.0], spaxos=[3.0, 3.0, 1.0]), "lead", "2", "1"),
        (analysed(speedup_by_hosts, replicas=[3, 5], window=[1, 2]), "range", "3", "5"),
        (by_clients(jpaxos=[2.0, 2.0, 2.0], spaxos=[1.0, 3.0, 3.0]), "crossover", "4", "5"),
        (by_clients(jpaxos=[100.0, 200.0, 300.0]), "capacity", "300", "200"),
        (by_window(jpaxos=[1.0, 5.0, 5.0]), "enough", "2", "3"),
        (by_window(jpaxos=[1.0, 2.0, 4.0]), "cost", "4.0", "0.25"),
    ],
)
def test_the_reader_accepts_each_form_and_refuses_it_with_one_wrong_word(
    sweep: Sweep, form: str, right: str, wrong: str
) -> None:
    assert form_of(sweep) == form
    line = headline_of(sweep, sweep.table()).answer
    swapped = re.sub(rf"\b({right}|{wrong})\b", lambda m: wrong if m[0] == right else right, line)
    with pytest.raises(AssertionError):
        reader_of(sweep.table()).read(swapped)
