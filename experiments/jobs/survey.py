"""Asks a cluster for its nodes and its Paxoscope jobs."""

import re
from collections.abc import Collection

import psutil
from ray.job_submission import JobDetails

from experiments.errors import brief
from experiments.jobs.cluster_state import ClusterState, ListedJob
from experiments.jobs.job_client import JOB_ID, RayJobClient
from experiments.jobs.job_results import submitted_as, submitted_at_ms
from experiments.suite.definition import split_description


def survey(client: RayJobClient) -> ClusterState:
    """Return the state of a cluster. Raise the errors of its client."""
    return ClusterState(
        client.address,
        client.nodes(),
        _paxoscope_jobs(client.jobs()),
        has_this_machine=not client.node_ips().isdisjoint(_own_ips()),
    )


def _own_ips() -> set[str]:
    return {entry.address for entries in psutil.net_if_addrs().values() for entry in entries}


def _paxoscope_jobs(jobs: Collection[JobDetails]) -> dict[str, ListedJob]:
    listed = {}
    for job in sorted(jobs, key=lambda job: job.start_time or 0, reverse=True):
        job_id = job.submission_id or ""
        if re.fullmatch(JOB_ID, job_id) and (submitted := submitted_as(job)):
            name, description = submitted
            summary, _ = split_description(description)
            listed[job_id] = ListedJob(
                id=job_id,
                name=brief(name),
                summary=brief(summary),
                status=job.status.value.lower(),
                has_ended=job.status.is_terminal(),
                started_at_s=(submitted_at_ms(job) or 0) / 1000,
            )
    return listed
