"""The page of figures, from their catalogue and their functions."""

import importlib
import inspect
import pkgutil
from collections.abc import Iterator

from dashboards import plots
from dashboards.plots.catalogue import CATALOGUE, Entry
from dashboards.report.figures import BY_NAME_ONLY
from dashboards.style.theme import Plot
from docs.generator.markdown import code, facts, prose, table
from experiments.reproduction.figures import FIGURES as OF_REPRODUCTION

_INTRODUCTION = """\
`paxoscope figure results/demo latency_cdf` draws a figure by its name. In Python, `results.figures`
lists those that apply to some results, and `results.figure(name, **options)` returns one. A *curve*
is a protocol with one combination of all settings but `clients`. The names of release 0.1.0 still
work in commands and links."""

_OWN_TABLES = """\
Each figure is a function from tables to a Plotly figure, in a module of `dashboards.plots`.

- `points` come from `results.points`, and `regions` from
  `experiments.results.statistics.latency_by_region`.
- `runs` are valid runs, `run` is one of their rows, and `trials` are all runs with faults.
- `comparison` comes from `dashboards.findings.find`, `load` from `dashboards.findings.host_load`,
  and `table` from `transport_cost.cost_per_curve`.
- The other tables come from `paxoscope.measurements`."""


def page() -> Iterator[str]:
    """Yield what each figure shows and when it applies, and the functions that draw them."""
    yield "# Figures"
    yield _INTRODUCTION
    for name, entry in sorted(CATALOGUE.items()):
        yield f"## `{name}`"
        yield f"**{entry.plot.title}.** {prose(entry.plot.description)}"
        yield facts(applies=_condition(name, entry), options=code(*entry.options))
    yield "## Draw your own tables"
    yield _OWN_TABLES
    yield table(("function", "arguments", "purpose"), _functions())


def _condition(name: str, entry: Entry) -> str:
    if name in BY_NAME_ONLY:
        return "to any runs, but is drawn only by its name"
    if entry.suits_suite:
        return f"to the suites of its reproduction: {code(*OF_REPRODUCTION[name].suites)}"
    if entry.plot.__module__.endswith(".headline"):
        return "if the main finding is about throughput"
    assert entry.plot.suits.__doc__, f"the condition of {name} needs a docstring"
    return _summary(entry.plot.suits).replace("Return whether", "if").removesuffix(".")


def _summary(function: object) -> str:
    return prose(function.__doc__).partition("\n")[0]


def _functions() -> Iterator[tuple[str, str, str]]:
    prefix = f"{plots.__name__}."
    for module in sorted(each.name for each in pkgutil.walk_packages(plots.__path__, prefix)):
        for name, plot in vars(importlib.import_module(module)).items():
            if isinstance(plot, Plot) and plot.__module__ == module:
                parameters = inspect.signature(plot).parameters.values()
                required = (each.name for each in parameters if each.default is each.empty)
                yield code(f"{module.removeprefix(prefix)}.{name}"), code(*required), _summary(plot)
