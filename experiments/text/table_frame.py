"""The comparison table as a DataFrame for CSV and Python, with the reasons that a page gives."""

import pandas as pd

from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.sweep import Sweep
from experiments.text.caveats import marked_caveats, queueing_caveats, sweep_caveats
from experiments.text.missing_values import missing_caveats
from experiments.text.text_table import bottleneck_text, marks_shown


def table_frame(
    sweep: Sweep, table: ComparisonTable, *, by_load: bool = False, percentile: str = ""
) -> pd.DataFrame:
    """Return `as_frame` with two columns in words: `limited_by_text` and `notes`.

    The notes cover the columns that a page shows with a `percentile`, by default the sweep's.
    """
    rows = table.unfolded if by_load else table.rows
    columns = marks_shown(table, rows, percentile or sweep.percentile)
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
