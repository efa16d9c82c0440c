"""Synthetic runs for tests of warnings and bottlenecks."""

import pandas as pd

from experiments.metrics.bottlenecks.detection import limited_by
from experiments.schema.rows import runs_in
from tests.support.results.result_set import runs_of

FAULTLESS = runs_of(clients=(1_000, 16_000)).assign(
    duration_s=5.0,
    limited_by="CPU",
    busiest_resource="CPU of the leader",
    busiest_share=0.95,
    batch_loss_share=0.0,
    backlog_share=0.0,
    machine_share=0.5,
)
"""Valid results: warmed up, long and repeated, with enough clients to saturate the leader."""


def with_detected_bottlenecks(runs: pd.DataFrame) -> pd.DataFrame:
    return runs.assign(limited_by=[limited_by(run).value for run in runs_in(runs)])
