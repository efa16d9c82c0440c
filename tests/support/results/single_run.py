"""The row and the tables of one synthetic run, for tests that store results."""

import msgspec
import pandas as pd

from experiments.metrics.bottlenecks.evidence import EVIDENCE
from experiments.schema.tables import TABLES
from experiments.storage.importer.rows import ADDED_COLUMNS
from experiments.storage.journal import Row
from experiments.storage.store import RESULTS_FORMAT, RUNS_COLUMNS
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import measured

SUITE = Suite(name="s")
CONFIG = RunConfig(clients=2, warmup_s=0.0, duration_s=0.1, cooldown_s=0.1, faults="0 kill host 1")


def row_of(run_id: str, **values: object) -> Row:
    row: Row = {**ADDED_COLUMNS, **dict.fromkeys(RUNS_COLUMNS, 1.0)}
    del row["checksums"]  # The writer adds them.
    row |= dict.fromkeys(("bottleneck", "started_at", "cpu_model", "os", "commit"), "x")
    row |= dict.fromkeys(("paxoscope_version", "python_version", "ray_version"), "x")
    row |= {"own_digests": "", "unanswered": 0.0}
    row |= {"limited_by": "clients", "busiest_resource": "", **dict.fromkeys(EVIDENCE, 0.0)}
    texts = {"suite": "s", "outcome": "ok", "safety": "ok", "run_id": run_id}
    row |= {"question_id": run_id, "settings_id": run_id, "attempt": 1, "round": 1, "badness": 0.0}
    row |= {"verdict": "accepted", "reason": "", "retry_reason": "", "repeat": 0}
    version = {"results_format": RESULTS_FORMAT}
    return row | msgspec.structs.asdict(RunConfig()) | texts | version | values


def tables() -> dict[str, pd.DataFrame]:
    """Return tables none of which is empty."""
    tables = measured(CONFIG).tables
    added = {
        name: pd.DataFrame([{column: kind(1) for column, kind in TABLES[name].items()}])
        for name in ("phases", "placement")
    }
    return tables | {"service": tables["latency"], **added}
