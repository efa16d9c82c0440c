"""The figure "Placement", and the pages that show it."""

from pathlib import Path

import msgspec
import pandas as pd
import plotly.graph_objects as go
import pytest

import paxoscope
from actors.cluster.demand import Place
from actors.protocols.types import NodeId
from dashboards.app import result_views
from dashboards.app.figure_table import figure_to_table
from dashboards.app.pages import point_panel, run
from dashboards.app.result_index import ResultIndex
from dashboards.export.images import COLUMN_CM, for_paper
from dashboards.figures.drawing.boxes import flow
from dashboards.figures.placement import draw_placement, placement, shown_run
from dashboards.figures.selection import figures
from dashboards.report import suite_report
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.storage import Placement, read_runs
from experiments.storage.store import ResultsWriter
from experiments.suite import RunConfig, Suite, expand
from tests.support import shared_browser
from tests.support.fake_backend import FakeBackend, measured
from tests.support.fixed_runs import run_all
from tests.support.page_content import graphs
from tests.support.placements import placement_of
from tests.support.results.result_set import runs_of


def drawn(placed: Placement, *, is_modelled: bool = False) -> go.Figure:
    return draw_placement(placed, "a run", is_modelled=is_modelled)


def texts_by_box(figure: go.Figure) -> list[list[str]]:
    """Return the texts within each frame."""
    frames = figure.data[0]
    texts = [
        each
        for trace in figure.select_traces({"mode": "text"})
        for each in zip(trace.x, trace.y, trace.text, strict=True)
    ]
    return [
        [text for x, y, text in texts if left < x < left + width and abs(y - middle) < height / 2]
        for left, width, middle, height in zip(
            frames.base, frames.x, frames.y, frames.width, strict=True
        )
    ]


def test_each_box_has_its_node_its_actors_and_its_load() -> None:
    first, _, _, clients = texts_by_box(drawn(placement_of(4, 3, link_share=0.41)))
    assert {"<b>192.0.2.1</b>", "★ replica 0", "coordinator 0", "97%", "41%"} < {*first}
    assert "4 client actors" in clients
    assert "4 cores" in " ".join(first)


def test_a_link_without_a_known_rate_shows_its_busier_direction() -> None:
    placed = placement_of(1, 3, network_mbit_s_out=12.0, network_mbit_s_in=80.0)
    assert "80 Mbit/s" in texts_by_box(drawn(placed))[0]


def test_what_is_unknown_is_not_drawn() -> None:
    placed = msgspec.structs.replace(placement_of(1, 3, cpu_share=None), leader=None)
    (texts,) = texts_by_box(drawn(placed))
    assert not {"★", "%"} & {*"".join(texts)}


def test_modelled_hosts_get_a_note() -> None:
    assert "modelled" in str(drawn(placement_of(1, 3), is_modelled=True).layout.annotations)


@pytest.mark.parametrize(("nodes", "hosts"), [(1, 25), (12, 11), (20, 50), (100, 99)])
def test_every_actor_stays_in_its_box_at_any_width(nodes: int, hosts: int) -> None:
    placed = placement_of(nodes, hosts)
    figure = drawn(placed)
    boxes = texts_by_box(figure)
    for node, texts in zip(placed.nodes, boxes, strict=True):
        numbers = [text.split()[-1].lstrip("★") for text in texts]
        assert [int(each) for each in numbers if each.isdigit()] == [*node.replicas] * 2
    assert texts_by_box(flow(figure, 320)) == texts_by_box(for_paper(figure, COLUMN_CM)) == boxes
    assert 320 / figure.layout.xaxis.range[1] >= figure.layout.meta["boxes"]["width_min"]


def test_names_stay_text() -> None:
    node = msgspec.structs.replace(placement_of(1, 1).nodes[0], name="<i>%{x}", node_id="<i>")
    figure = draw_placement(Placement(nodes=(node,)), "<i>", is_modelled=False)
    shown = [*texts_by_box(figure)[0], *figure.data[0].hovertext, str(figure.layout.annotations)]
    assert not any("<i>" in text or "%{" in text for text in shown)


def test_the_exported_data_has_a_row_per_node() -> None:
    table = figure_to_table(drawn(placement_of(2, 3)).to_dict())
    assert table[["name", "replicas"]].to_numpy().tolist() == [
        ["192.0.2.1", "0 2"],
        ["192.0.2.2", "1"],
    ]


def test_the_largest_and_then_fastest_run_with_a_placement_is_shown() -> None:
    runs = runs_of(replicas=(3, 5, 7), clients=(1, 100), repeats=1)
    assert shown_run(runs).empty
    runs["checksums"] = pd.Series("placement=0", runs.index).where(runs["replicas"] < 7, "")
    fastest = runs.loc[runs["replicas"] == 5, "throughput_rps"].idxmax()
    assert shown_run(runs).index.tolist() == [fastest]


def write_placed_runs(folder: Path) -> None:
    def run_one(config: RunConfig) -> object:
        places = {NodeId("replica", h): Place(f"n{h}", f"192.0.2.{h}", 4) for h in range(3)}
        return measured(config).with_placement(config, places)

    base = {"warmup_s": 0.1, "duration_s": 0.3, "clients": 2}
    suite = Suite(name="placed", base=base, axes={"request_bytes": [20, 400]})
    with ResultsWriter(folder, suite) as writer, FakeBackend(run_one) as backend:
        run_all(suite, expand(suite), backend=backend, results=writer)


def shown_on_pages(root: Path, name: str) -> list[bool]:
    """Return whether "Run", the point's panel, the report and Python offer the figure."""
    results, run_id = ResultIndex(root), read_runs(root / name)["run_id"].iloc[0]
    _, panel = point_panel.content(
        results, result_views.view_of(results, f"?folder={name}&point={run_id}")
    )
    report = suite_report.render_folder(root / name)
    return [
        "placement" in graphs(run.layout(results, f"folder={name}&run={run_id}")),
        "point-placement" in graphs(panel),
        f"<h2>{placement.title}</h2>" in report,
        "placement" in paxoscope.load(root / name).figures,
    ]


@pytest.mark.system
def test_a_stored_placement_is_shown_everywhere_and_names_its_run(tmp_path: Path) -> None:
    shared_browser.in_thread(write_placed_runs, tmp_path / "placed")
    assert all(shown_on_pages(tmp_path, "placed"))
    figure = paxoscope.load(tmp_path / "placed").figure("placement", where={"request_bytes": 400})
    assert len(texts_by_box(figure)) == 3
    assert "400 B" in str(figure.layout.annotations)


@pytest.mark.system
def test_a_simulation_has_no_placement(root: Path) -> None:
    assert not any(shown_on_pages(root, "before"))
    with pytest.raises(InputError, match="placement"):
        figures.figure_of(Sweep.read(root / "before"), "placement")
