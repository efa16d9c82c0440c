"""The figure of the current run, to which new samples are added."""

from typing import Any

import msgspec
import pytest

from dashboards.figures.time_series.progress import MAX_EVENTS, new_data, run_in_progress
from experiments.storage.progress_file import CurrentRun
from tests.support.progress import RUN, moment


def data(run: CurrentRun) -> list[tuple[str, list[Any], list[Any]]]:
    return [(line.name, list(line.x), list(line.y)) for line in run_in_progress(run).data]


def test_lines_are_empty_before_the_first_sample() -> None:
    names = [name for name, _, _ in data(RUN)]
    hosts = [f"host {host}" for host in range(3)]
    assert names == ["throughput", "p50", "p99", *hosts, *hosts, *hosts]
    assert all((x, y) == ([0.0], [None]) for _, x, y in data(RUN))


def test_samples_that_are_added_later_give_the_same_lines() -> None:
    moments = (moment(0.4), moment(0.8, hosts=(0, 2)), moment(1.2))
    whole = data(msgspec.structs.replace(RUN, moments=moments))
    begun = data(msgspec.structs.replace(RUN, moments=moments[:1]))
    added = new_data(RUN, moments[1:])
    assert len(added["x"]) == len(added["y"]) == len(begun)
    extended = [
        (name, x + more_x, y + more_y)
        for (name, x, y), more_x, more_y in zip(begun, added["x"], added["y"], strict=True)
    ]
    assert extended == whole


def test_a_missing_sample_of_a_host_leaves_a_gap() -> None:
    lines = data(msgspec.structs.replace(RUN, moments=(moment(0.4), moment(0.8, hosts=(0, 2)))))
    cpu = {name: y for name, _, y in lines[3:6]}
    assert cpu["host 1"] == [None, pytest.approx(0.1), None]
    assert cpu["host 2"] == [None, *[pytest.approx(0.2)] * 2]


def test_sent_and_received_traffic_have_separate_panels() -> None:
    figure = run_in_progress(msgspec.structs.replace(RUN, moments=(moment(0.4),)))
    titles = {axis.anchor: axis.title.text for axis in figure.select_yaxes()}
    drawn = {titles[line.xaxis]: line.y[-1] for line in figure.data if line.name == "host 1"}
    assert drawn == {
        "CPU per host<br>(cores)": pytest.approx(0.1),
        "Network out<br>(Mbit/s)": 20.0,
        "Network in<br>(Mbit/s)": 10.0,
    }


def test_each_host_has_the_same_colour_in_all_panels() -> None:
    figure = run_in_progress(RUN)
    looks = {(line.name, line.line.color) for line in figure.data if line.name.startswith("host")}
    assert len(looks) == len({colour for _, colour in looks}) == RUN.config.replicas


def test_the_latency_axis_is_logarithmic() -> None:
    axes = {axis.title.text: axis.type for axis in run_in_progress(RUN).select_yaxes()}
    assert axes["Latency<br>(ms)"] == "log"
    assert axes["Throughput<br>(requests/s)"] is None


EVENTS = (
    (2.0, "pause", "host-2", ""),
    (2.5, "suspect", "replica-1", ""),
    (2.6, "view", "replica-1", "view 1"),
    (3.0, "resume", "host-2", ""),
    (4.0, "kill", "host-1", ""),
)
FAULTY = msgspec.structs.replace(RUN, events=EVENTS)


def test_warm_up_cool_down_and_the_duration_of_faults_are_shaded() -> None:
    shapes = run_in_progress(FAULTY).layout.shapes
    grounds = {(each.x0, each.x1) for each in shapes if each.type == "rect" and each.xref == "x"}
    assert grounds == {(0.0, 1.0), (6.0, 6.5), (2.0, 3.0), (4.0, 6.5)}
    marks = {each.x0 for each in shapes if each.type == "line"}
    assert marks == {time_s for time_s, *_ in EVENTS}
    assert {each.xref for each in shapes} == {"x", "x2"}


def test_events_name_the_fault_and_the_host() -> None:
    figure = run_in_progress(FAULTY)
    words = {each.text for each in figure.layout.annotations if not each.hovertext}
    assert {"host 2 paused", "host 1 (leader) killed"} <= words
    hovers = [each.hovertext for each in figure.layout.annotations if each.hovertext]
    assert len(hovers) == len(EVENTS)
    assert "replica 1 leads view 1" in hovers[2]
    assert "2.60 s" in hovers[2]


def test_only_the_latest_of_many_events_are_marked() -> None:
    many = tuple((each / 200, "view", "replica-1", "") for each in range(1_000))
    figure = run_in_progress(msgspec.structs.replace(RUN, events=many))
    marks = [each.x for each in figure.layout.annotations if each.hovertext]
    assert marks == [time_s for time_s, *_ in many[-MAX_EVENTS:]]
