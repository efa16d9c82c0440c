"""A fake of Ray's job API, for the commands that submit and fetch."""

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from msgspec.structs import replace
from ray.job_submission import JobDetails, JobStatus
from typer.testing import CliRunner, Result

from actors.cluster.demand import Nodes, RayNode
from experiments.cli.app import app
from experiments.jobs.job_client import RayJobClient
from experiments.storage import progress_file
from experiments.storage.record import RECORD_FILE, encode_record
from experiments.storage.store import ResultsWriter, stored_record
from experiments.suite import Suite
from tests.support.progress import PROGRESS
from tests.support.results.single_run import row_of, tables

ADDRESS = "http://head:8265"
JOB = "paxoscope-0123456789ab"
SUITE = 'name = "tiny"\n[base]\nreplicas = 1\nprotocol = "unreplicated"\n'


class FakeClient(RayJobClient):
    """The client of a cluster with four nodes and one job, whose results are in `folder`."""

    def __init__(self) -> None:
        self.folder: Path | None = None
        self.address = ADDRESS
        self.version = "2.60.0"
        self.metadata = {"paxoscope_suite": SUITE}
        self.status = JobStatus.SUCCEEDED
        self.started_at_ms = _now_ms()
        self.exit_code: int | None = None
        self.outage: Exception | None = None
        self.versions = ""
        self.submitted: dict[str, dict[str, Any]] = {}
        self.on_read: Callable[[], bytes | None] = lambda: None
        self.on_log: Callable[[], object] = lambda: None

    def finish_run(self, run_id: str, outcome: str = "ok") -> None:
        """Store a run as the job would, and count it in the job's progress."""
        assert self.folder is not None
        suite = Suite.from_toml(self.metadata["paxoscope_suite"])
        with ResultsWriter(self.folder, suite) as results:
            results.save_run(row_of(run_id, suite=suite.name, outcome=outcome), tables())
            progress_file.write(self.folder, replace(PROGRESS, ended=len(results.history.rows)))

    def nodes(self) -> Nodes:
        return {f"node-{number}": RayNode({}, 8) for number in range(4)}

    def node_ips(self) -> set[str]:
        return set()

    def jobs(self) -> list[JobDetails]:
        return [self.job(JOB)]

    def stop(self, job_id: str) -> None:
        self.status = JobStatus.STOPPED

    def ray_version(self) -> str:
        return self.version

    def submit(
        self,
        job_id: str,
        entrypoint: str,
        runtime_env: dict[str, Any] | None = None,
        metadata: dict[str, str] | None = None,
    ) -> None:
        self.submitted[job_id] = runtime_env or {}
        self.metadata = metadata or {}
        self.started_at_ms = _now_ms()

    def job(self, job_id: str) -> JobDetails:
        if self.outage:
            raise self.outage
        return JobDetails(
            type="SUBMISSION",
            submission_id=job_id,
            status=self.status,
            driver_exit_code=self.exit_code,
            start_time=self.started_at_ms,
            entrypoint="",
            metadata=self.metadata,
        )

    def log(self, job_id: str) -> str:
        self.on_log()
        return self.versions

    def read_result_file(self, job: JobDetails, name: str) -> bytes | None:
        if self.folder is None:
            return self.on_read()
        path = self.folder / name
        if (
            name == RECORD_FILE
            and self._is_cut_short(job)
            and (record := stored_record(self.folder))
        ):
            return encode_record(replace(record, unfinished="run"))
        return path.read_bytes() if path.is_file() else None

    def _is_cut_short(self, job: JobDetails) -> bool:
        """Return whether the job's command has not reached its end, as its record would say."""
        return job.status not in (JobStatus.SUCCEEDED, JobStatus.FAILED)

    def list_result_files(self, job: JobDetails) -> list[str]:
        if self.folder is None:
            return []
        paths = [*self.folder.glob("*"), *self.folder.glob("*/*")]
        return [str(path.relative_to(self.folder)) for path in paths if path.is_file()]


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


def invoke(*arguments: str) -> Result:
    return CliRunner().invoke(app, [*arguments, "--address", ADDRESS])
