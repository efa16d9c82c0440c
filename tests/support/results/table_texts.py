"""Renders the comparison table of some runs as text."""

import io

import pandas as pd

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.terminal import Terminal
from experiments.text.result_table import print_result
from experiments.text.text_table import TextTable, text_table_of
from tests.support.sweeps import without_noise


def printed(runs: pd.DataFrame, width: int, context: SweepContext = NO_SUITE) -> str:
    screen = io.StringIO()
    print_result(Terminal(file=screen, width=width), Sweep(without_noise(runs), context))
    return screen.getvalue()


def texts_of(runs: pd.DataFrame, rows_max: int = 10, context: SweepContext = NO_SUITE) -> TextTable:
    sweep = Sweep(runs, context)
    return text_table_of(sweep, sweep.table(), rows_max)
