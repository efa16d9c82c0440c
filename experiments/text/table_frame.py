"""The comparison table as a DataFrame for CSV and Python, with the reasons that a page gives."""

import pandas as pd

from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.marks import Marking
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.sweep import Sweep
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.suite.definition import PERCENTILE_COLUMNS
from experiments.text.caveats import marked_caveats, queueing_caveats, sweep_caveats
from experiments.text.missing_values import missing_caveats
from experiments.text.names import Names
from experiments.text.text_table import bottleneck_text


def table_frame(sweep: Sweep, table: ComparisonTable, *, by_load: bool = False) -> pd.DataFrame:
    """Return `as_frame` with two columns in words: `limited_by_text` and `notes`."""
    rows = table.unfolded if by_load else table.rows
    marking, names, main = Marking(table, rows), Names(table), table.question.measure
    measures = dict.fromkeys([main, THROUGHPUT, *PERCENTILE_COLUMNS.values()])
    columns = [marking.of_measure(each) for each in measures if each in table.points]
    for measure in dict.fromkeys([main, THROUGHPUT, MEDIAN]):
        columns += [marking.of_ratios(each, measure) for _, each in names.ratios(rows, measure)]
    by_reason = {each.reason: each for each in marked_caveats(sweep, table, rows, columns)}
    of_all_rows = [*sweep_caveats(sweep, table), *queueing_caveats(table)]
    notes = []
    for row in rows:
        reasons = (each for column in columns for each in column.stated(column.number_of(row)))
        caveats = [*of_all_rows, *map(by_reason.__getitem__, reasons)]
        caveats += missing_caveats(table, [row])
        labels = (f"{each.label} ({each.mark})" if each.mark else each.label for each in caveats)
        notes.append("; ".join(dict.fromkeys(labels)))
    frame = as_frame(table, by_load=by_load).copy()
    position = list(frame).index("limited_by") + 1
    frame.insert(position, "limited_by_text", [bottleneck_text(row).text for row in rows])
    return frame.assign(notes=notes)
