"""Compares messages over sockets with messages sent as Ray calls."""

from collections.abc import Iterator, Sequence
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.style import theme
from experiments.results.statistics import host_us_per_message, medians, ratio
from experiments.results.store import CONFIGURATION_COLUMNS

PANELS = {
    "throughput_rps": "Throughput (requests/s)",
    "latency_ms_p50": "Median latency (ms)",
    "host_us_per_message": "CPU of hosts (µs/message)",
}
_TICKS = {"throughput_rps": theme.SI_TICKS}
_NULL_ACTOR = "null actor"
_APART = ("backend", "transport", "case")
"""Settings that distinguish curves, in addition to the protocol and its replicas."""


_STYLES = {
    ("ray", "sockets"): ("sockets", "solid", 0),
    ("ray", "tcp"): ("TCP", "dashdot", 0),
    ("ray", "ray"): ("Ray calls", "dash", 1),
    ("null_actor", "ray"): (_NULL_ACTOR, "dot", 2),
}
"""The name, the line style and the rank of the marker, by backend and transport."""


def has_both_transports(runs: pd.DataFrame) -> bool:
    """Return whether some runs use Ray calls, and all other configuration settings are equal."""
    others = [key for key in CONFIGURATION_COLUMNS if key not in _APART]
    uses_calls = (runs["transport"] == "ray") & (runs["backend"] != "simulation")
    return bool(uses_calls.any() and (runs[others].nunique() == 1).all())


def cost_per_curve(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return one row per curve and number of clients. `runs` must be valid.

    Columns: `protocol`, `backend`, `transport`, `replicas`, `clients`, `curve` (its name),
    `repeats`, the median of each key of `PANELS`, and its interval `<key>_low` and `<key>_high`.
    `run` is the row name of the first repeat.
    """
    per_message = host_us_per_message(runs, counters).rename("host_us_per_message")
    measured = runs[runs["backend"] != "simulation"].join(per_message, on="run_id")
    keys = ["protocol", "backend", "transport", "replicas", "clients"]
    rows = medians(measured, keys, PANELS).sort_values(keys, ignore_index=True)
    curves = [_curve(*values) for values in rows[keys[:3]].itertuples(index=False)]
    first = measured.assign(run=measured.index).groupby(keys)["run"].first()
    return rows.assign(curve=curves).join(first, on=keys)


def _curve(protocol: Any, backend: Any, transport: Any) -> str:
    carrier, _, _ = _STYLES[backend, transport]
    if carrier == _NULL_ACTOR:
        return carrier.capitalize()
    return f"{theme.label(protocol)}, {carrier}"


def summary_sentences(table: pd.DataFrame) -> Iterator[str]:
    """Yield sentences, as HTML, about the table of `cost_per_curve` with the most clients."""
    most = table[table["clients"] == table["clients"].max()]
    for protocol, rows in most[most["backend"] == "ray"].groupby("protocol"):
        points = rows.sort_values("repeats").set_index("transport").to_dict("index")
        ray, sockets = points.pop("ray", None), next(iter(points.values()), None)
        if ray and sockets:
            times = {
                key: theme.format_interval(ratio(ray, sockets, key), "times") for key in PANELS
            }
            yield (
                f"<b>{theme.label(str(protocol))}</b>: with Ray calls, the throughput is "
                f"{times['throughput_rps']} that over sockets, the median latency "
                f"{times['latency_ms_p50']}, and the CPU of a message "
                f"{times['host_us_per_message']}."
            )
    null = table[table["backend"] == "null_actor"].sort_values("clients").to_dict("records")
    if null:
        alone, busiest = null[0], max(null, key=lambda point: float(point["throughput_rps"]))
        yield (
            f"The round trip of an empty Ray call takes "
            f"{theme.measured(alone, 'latency_ms_p50', 'ms')}. An actor serves at most "
            f"{theme.measured(busiest, 'throughput_rps')} of them per second."
        )


@theme.plot(
    "Cost of the actor runtime",
    "The same code runs with messages over sockets (solid) and as Ray calls (dashed). The "
    "distance between two lines of one colour is the cost of Ray calls. Grey is a single host "
    "without replication, and dotted is an actor that does nothing, called by closed-loop "
    "clients. A message can contain many requests, and a call many messages. All axes are "
    f"logarithmic. {theme.ERROR_BARS}",
    caption="Throughput, median latency and CPU time per message against the number of clients, "
    "for each transport. All axes are logarithmic.",
)
def transport_costs(table: pd.DataFrame) -> go.Figure:
    """Plot the table of `cost_per_curve` against the clients, with one panel per measure.

    `layout.meta` has `summary_sentences`.
    """
    figure = theme.panels(
        transport_costs.title,
        rows=1,
        cols=len(PANELS),
        horizontal_spacing=0.09,
        subplot_titles=[*PANELS.values()],
    )
    curves = table.groupby(["protocol", "replicas", "backend", "transport"])
    for column, (measure, title) in enumerate(PANELS.items(), start=1):
        figure.add_traces([_line(rows, measure) for _, rows in curves], rows=1, cols=column)
        ticks = _TICKS.get(measure, theme.PLAIN_TICKS)
        figure.update_yaxes(theme.log_axis(title, table[measure], ticks), col=column)
    figure.update_xaxes(theme.log_axis("Clients (count)", table["clients"]), dtick=1)
    figure.update_yaxes(title_text="")
    figure.update_traces(showlegend=True, col=1)
    figure.update_layout(height=500, legend=_BELOW, margin_t=_TOP)
    return figure.update_layout(meta=list(summary_sentences(table)))


_TOP = 56 + theme.TITLE_PIXELS
"""Space for the buttons above the titles of the panels."""

_BELOW = {"orientation": "h", "x": 0, "xanchor": "left", "y": -0.2, "yanchor": "top"}


def _line(rows: pd.DataFrame, measure: str) -> go.Scatter:
    protocol, backend, transport, name = rows[["protocol", "backend", "transport", "curve"]].iloc[0]
    _, dash, rank = _STYLES[backend, transport]
    return go.Scatter(
        x=rows["clients"],
        y=rows[measure],
        error_y=theme.interval(rows, measure),
        mode="lines+markers",
        cliponaxis=False,
        name=name,
        legendgroup=name,
        showlegend=False,
        line=theme.line(protocol, dash),
        marker=theme.marker(protocol, rank),
        hovertext=_hover_texts(rows),
        hoverinfo="text",
        customdata=rows["run"].tolist(),
    )


def _hover_texts(rows: pd.DataFrame) -> Sequence[str]:
    return [
        theme.hover(
            row["curve"],
            {
                "Clients": f"{row['clients']:,}",
                **{
                    title: theme.format_significant(row[measure])
                    for measure, title in PANELS.items()
                },
                "Repeats": f"{row['repeats']:g}",
            },
        )
        for row in rows.to_dict("records")
    ]
