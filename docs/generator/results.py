"""The pages of columns, bottlenecks and warnings."""

import inspect
import re
from collections.abc import Iterator
from pathlib import Path
from typing import get_args

from docs.generator.markdown import code, facts, fence, prose, sentence, table
from experiments.analysis.warnings.rule import Rule, Severity
from experiments.analysis.warnings.rules import RULES
from experiments.schema.columns import CAUSES, described_tables
from experiments.storage import store
from experiments.text.tags import rule_name

BOTTLENECKS_PATH = Path(__file__).parents[1] / "guides" / "results.md"

_COLUMNS = """\
`paxoscope list columns` prints these descriptions. A name ends in its unit: `_s`, `_ms`, `_us`,
`_bytes`, `_rps` (requests per second), `_mbit_s` (10^6 bits per second) or `_cores` (CPU seconds
per second). In results from earlier releases, columns added since are nan or an empty string."""

_WARNINGS = """\
Warnings appear in the terminal, the reports and the dashboard. An *error* means that the numbers do
not count, a *warning* that they may mislead, and a *note* that they may be incomplete. In a sweep,
each warning names the *affected points* by their settings. A point is one combination of settings,
with all its repeats. Below, dots stand for run-specific values."""


def columns_page() -> Iterator[str]:
    """Yield the files of a result folder, and the columns of each table."""
    yield "# Columns"
    yield _COLUMNS
    yield "## Files of a result folder"
    files = inspect.cleandoc(store.__doc__ or "").split("\n\n")[1]
    yield fence("text", re.sub(r"^ +", "", files, flags=re.MULTILINE))
    tables = described_tables()
    runs = tables.pop("runs")
    yield "## runs.parquet"
    yield runs.about
    yield (
        f"The table begins with {code(*store.FIRST_COLUMNS)}. Programs may rely on this order, on "
        "the names of the [settings](settings.md), and on `run_id`."
    )
    for names, column in runs.columns.items():
        for name in names.split():
            yield from (f"### `{name}`", sentence(column.meaning), facts(unit=column.unit))
    for name, each in tables.items():
        yield from (f"## {name}", each.about)
        rows = (
            (code(*names.split()), column.unit, column.meaning, column.actors)
            for names, column in each.columns.items()
        )
        yield table(("column", "unit", "meaning", "only for"), rows)


def bottlenecks_page() -> str:
    """Return the handwritten page on results, with an up-to-date table of bottlenecks."""
    causes = table(("`limited_by`", "meaning", "what to do"), (row[:3] for row in CAUSES))
    page = BOTTLENECKS_PATH.read_text(encoding="utf-8")
    return re.sub(r"(?m)^\| `limited_by` .*(\n\|.*)+", causes, page)


def warnings_page() -> Iterator[str]:
    """Yield each rule with its condition, its message and its advice, the most severe first."""
    yield "# Warnings"
    yield _WARNINGS
    for severity in get_args(Severity):
        yield f"## Severity {severity}"
        for name, rule in RULES.items():
            if rule.severity == severity:
                message = f"> {rule_name(name).capitalize()}. {_without_values(rule.message)}"
                yield from (f"### `{name}`", rule.condition, message)
                yield f"**What to do.** {_advice(rule)}"


def _without_values(template: str) -> str:
    """Return the message about several runs, with dots in place of its values."""
    text = re.sub(r"\{\w+:[^|}]*\|([^}]*)\}", r"\1", template)
    text = re.sub(r"\{(runs|points)\}", r"… \1", text)
    return re.sub(r"\{[^}]*\}", "…", text) + ("" if text.endswith("}") else ".")


def _advice(rule: Rule) -> str:
    if rule.fix_recipe is None:
        return prose(rule.manual_fix)
    fix = f"{rule.fix_recipe.action}: the printed fix sets {code(*rule.fix_recipe.settings)}."
    return f"{prose(rule.manual_fix)} {fix}".strip()
