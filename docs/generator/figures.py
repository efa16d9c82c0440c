"""The page of figures, from their catalogue and their functions."""

import importlib
import inspect
import pkgutil
from annotationlib import Format
from collections.abc import Iterator

from dashboards import figures
from dashboards.figures.catalogue import CATALOGUE, CatalogueFigure
from dashboards.figures.selection.figures import BY_NAME_ONLY
from dashboards.figures.style.theme import FigureType
from docs.generator.markdown import code, facts, prose, table
from experiments.suite.evaluations import FIGURES as OF_REPRODUCTION

_INTRODUCTION = """\
`paxoscope figure results/demo latency_cdf` draws a figure by its name. In Python, `results.figures`
lists those that apply to some results, and `results.figure(name, **options)` returns one. A *curve*
is a protocol with one combination of all settings but `clients`."""

_PLACES = """\
Every setting that varies gets a place, so the picture alone tells the settings of each marker.
A line joins only points that differ in its own setting.

| place | for | choose it with |
|---|---|---|
| the x axis | the load, or the setting that the figure is about | `x` |
| the colour | the protocol | |
| a column, and a row of panels | the next two settings | `columns`, `rows` |
| one value, printed above the panels | any further setting | `where` |

For example, `results.figure("throughput_by_replicas", columns="request_bytes", where={"clients":
24}, log_y=True)`. `where` also takes a list of values. `log_x` and `percentile` are further
choices.

- A case or a profile has one place for all that it sets. Cases with one protocol each are lines of
  the same panel.
- A figure with panels for several measures has room for one setting less. A setting with too many
  values for panels is printed, unless you choose it. The printed value is the one with the most
  points: of equal ones the first, or the highest load.
- Where both axes show measures, numbers beside the markers give the load.
- Panels share an axis if the values of each fill at least a third of it.
- `throughput`, `latency` and `longest_wait` have the subject on the x axis, or the load if that has
  more values. With one protocol, the next setting gets shades if it has at most four values.
- A figure whose *view* is fixed takes only `where`."""

_OWN_TABLES = """\
Each figure is a function from tables to a Plotly figure, in a module of `dashboards.figures`.

- `points` come from `results.points`, and `regions` from
  `experiments.analysis.regions.latency_by_region`.
- `runs` are valid runs, `run` is one of their rows, and `trials` are all runs with faults.
- `comparison` comes from `results.findings.comparison`, `load` from `host_load.host_load`,
  and `table` from `transport_cost.cost_per_curve`.
- The other tables come from `paxoscope.measurements`.

A table does not carry its suite or its baseline. So these functions sort protocols and cases by
name, and use the default percentile and no p99 limit. `results.figure` follows the suite."""

_CHOSEN_BY_TABLE = {
    "throughput": "to any sweep",
    "latency": "to any sweep",
    "longest_wait": "if downtime is the main measure",
    "faults_over_time": "if downtime is the main measure, and there are faults",
    "request_cost": "to any sweep; it is on the first screen if a cost is the main measure",
    "gain_map": (
        "if the protocol and two settings other than the load vary; it is on the first screen "
        "with up to 5 protocols and 12 values per setting"
    ),
    "price_map": "if `gain_map` does",
    "host_usage": "if two protocols have run with equal settings",
    "placement": "if a run on Ray has stored its placement",
}
"""The conditions of the figures that the comparison table chooses, whatever they declare."""


def page() -> Iterator[str]:
    """Yield what each figure shows and when it applies, and the functions that draw them."""
    yield "# Figures"
    yield _INTRODUCTION
    yield "## The places of settings"
    yield _PLACES
    for name, entry in sorted(CATALOGUE.items()):
        yield f"## `{name}`"
        yield f"**{entry.plot.title}.** {prose(entry.plot.description)}"
        view = "" if entry.takes_view else "fixed"
        yield facts(applies=_condition(name, entry), options=code(*entry.options), view=view)
    yield "## Draw your own tables"
    yield _OWN_TABLES
    yield table(("function", "arguments", "purpose"), _functions())


def _condition(name: str, entry: CatalogueFigure) -> str:
    if name in _CHOSEN_BY_TABLE:
        return _CHOSEN_BY_TABLE[name]
    if name in BY_NAME_ONLY:
        return "to any runs, but is drawn only by its name"
    if entry.applies_to_suite:
        return f"to the suites of its reproduction: {code(*OF_REPRODUCTION[name].suites)}"
    assert entry.plot.applies_to.__doc__, f"the condition of {name} needs a docstring"
    return _summary(entry.plot.applies_to).replace("Return whether", "if").removesuffix(".")


def _summary(function: object) -> str:
    return prose(function.__doc__).partition("\n")[0]


def _functions() -> Iterator[tuple[str, str, str]]:
    prefix = f"{figures.__name__}."
    for module in sorted(each.name for each in pkgutil.walk_packages(figures.__path__, prefix)):
        for name, plot in vars(importlib.import_module(module)).items():
            if isinstance(plot, FigureType) and plot.__module__ == module:
                signature = inspect.signature(plot, annotation_format=Format.STRING)
                parameters = signature.parameters.values()
                required = (each.name for each in parameters if each.default is each.empty)
                yield code(f"{module.removeprefix(prefix)}.{name}"), code(*required), _summary(plot)
